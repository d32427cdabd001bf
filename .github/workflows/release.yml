# A tag vVERSION builds every artifact, pushes the image and drafts a release. A manual run only builds.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  # The archives include this Node.js.
  NODE_VERSION: "24"
  PUBLISH: ${{ github.event_name == 'push' }}

jobs:
  ci:
    uses: ./.github/workflows/ci.yml
    with: { linux-only: true }

  names:
    needs: ci
    runs-on: ubuntu-24.04
    outputs:
      version: ${{ steps.names.outputs.version }}
      image: ${{ steps.names.outputs.image }}
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - id: names
        run: |
          version=$(jq -r .version package.json)
          if [ "$PUBLISH" = true ] && [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag $GITHUB_REF_NAME differs from version $version in package.json"
            exit 1
          fi
          registry=containers.${GITHUB_SERVER_URL#https://}
          [ "$GITHUB_SERVER_URL" != https://github.com ] || registry=ghcr.io
          echo "version=$version" >>"$GITHUB_OUTPUT"
          echo "image=$registry/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"

  archive:
    needs: names
    # The release lacks the archive of another system if that fails to build or to run.
    continue-on-error: ${{ !startsWith(matrix.platform, 'linux') }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux_amd64, runner: ubuntu-24.04 }
          - { platform: linux_arm64, runner: ubuntu-24.04-arm }
          - { platform: darwin_amd64, runner: macos-15-intel }
          - { platform: darwin_arm64, runner: macos-15 }
          - { platform: windows_amd64, runner: windows-2025 }
    runs-on: ${{ matrix.runner }}
    env:
      NAME: portolan_${{ needs.names.outputs.version }}_${{ matrix.platform }}
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-node@v6
        with: { node-version: "${{ env.NODE_VERSION }}", package-manager-cache: false }
      - run: npm run release
      - name: Run the archive outside the checkout
        run: |
          cp "release/$NAME.tar.gz" "$RUNNER_TEMP"
          cd "$RUNNER_TEMP"
          tar -xzf "$NAME.tar.gz"
          portolan=$PWD/$NAME/portolan
          [ "$RUNNER_OS" != Windows ] || portolan=$portolan.cmd
          "$portolan" version
          "$portolan" policy matrix --from "$NAME/samples/policies"
          "$portolan" demo --once
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.platform }}
          path: release/${{ env.NAME }}.*
          if-no-files-found: error

  image:
    needs: names
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    permissions:
      contents: read
      packages: write
    env:
      TAG: ${{ needs.names.outputs.image }}:${{ needs.names.outputs.version }}-${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - run: |
          docker build -f Containerfile -t "$TAG" --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm "$TAG" demo --once
      - if: env.PUBLISH == 'true'
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login "${TAG%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker push "$TAG"

  release:
    needs: [names, archive, image]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    env:
      IMAGE: ${{ needs.names.outputs.image }}
      VERSION: ${{ needs.names.outputs.version }}
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-node@v6
        with: { node-version: "${{ env.NODE_VERSION }}", package-manager-cache: false }
      - uses: actions/download-artifact@v7
        with: { pattern: "*_*", path: "${{ runner.temp }}/archives", merge-multiple: true }
      - run: npm run release -- --archives "$RUNNER_TEMP/archives" --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" --image "$IMAGE"
      - if: env.PUBLISH != 'true'
        uses: actions/upload-artifact@v6
        with: { name: release, path: release }
      - if: env.PUBLISH == 'true'
        id: image
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login "${IMAGE%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$IMAGE:$VERSION" "$IMAGE:$VERSION-amd64" "$IMAGE:$VERSION-arm64"
          digest=$(docker buildx imagetools inspect "$IMAGE:$VERSION" --format '{{json .Manifest}}' | jq -r .digest)
          echo "digest=$digest" >>"$GITHUB_OUTPUT"
      # A private repository can attest only with GitHub Enterprise Cloud.
      - if: env.PUBLISH == 'true'
        continue-on-error: ${{ github.event.repository.private }}
        uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true
      - if: env.PUBLISH == 'true'
        continue-on-error: ${{ github.event.repository.private }}
        uses: actions/attest-build-provenance@v3
        with: { subject-path: "release/*" }
      - if: env.PUBLISH == 'true'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk -v version="$VERSION" '/^## / { wanted = $2 == version; next } wanted' CHANGELOG.md >"$RUNNER_TEMP/notes.md"
          gh release create "v$VERSION" release/* --draft --verify-tag --title "Portolan $VERSION" --notes-file "$RUNNER_TEMP/notes.md"
