#!/usr/bin/env bash
# Puts portolan on the job's PATH. A release tag downloads its archive, and any other ref builds the action's own sources.
set -euo pipefail

version=$(sed -n 's/^  "version": "\(.*\)",.*$/\1/p' "$GITHUB_ACTION_PATH/package.json")
directory=$(mktemp -d "$RUNNER_TEMP/portolan.XXXXXX")
case $RUNNER_OS in Linux) os=linux ;; macOS) os=darwin ;; *) os=windows ;; esac
case $RUNNER_ARCH in ARM64) arch=arm64 ;; *) arch=amd64 ;; esac
name=portolan_${version}_${os}_$arch

download() {
  curl --fail --silent --show-error --location --retry 3 --output "$directory/$1" \
    "$GITHUB_SERVER_URL/$ACTION_REPOSITORY/releases/download/v$version/$1"
}

if [ "$ACTION_REF" = "v$version" ] && download checksums.txt && download "$name.tar.gz"; then
  cd "$directory"
  sum=$(if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi <"$name.tar.gz")
  if ! grep -qxF "${sum%% *}  $name.tar.gz" checksums.txt; then
    echo "::error::$name.tar.gz does not match checksums.txt of its release"
    exit 1
  fi
  tar -xzf "$name.tar.gz"
  echo "$directory/$name" >>"$GITHUB_PATH"
  exit 0
fi

if ! node=$(command -v node); then
  echo "::error::Building Portolan needs Node.js 20.19 or later. Add actions/setup-node, or use the action at a release tag."
  exit 1
fi
echo "Building Portolan $version from source. Use the action at a release tag to download it instead."
(cd "$GITHUB_ACTION_PATH" && "$node" scripts/setup.mjs)
printf '#!/usr/bin/env bash\nexec %q %q "$@"\n' "$node" "$GITHUB_ACTION_PATH/bin/portolan.js" >"$directory/portolan"
chmod +x "$directory/portolan"
echo "$directory" >>"$GITHUB_PATH"
