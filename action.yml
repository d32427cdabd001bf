name: Portolan
description: Find the Kubernetes connections and URLs that a pull request breaks in manifests, kustomizations and Helm charts
branding: { icon: compass, color: blue }

inputs:
  path:
    description: The directory to check
    default: .
  base:
    description: The commit or branch to compare with. Empty means the base of the pull request or merge group, and `none` checks the whole directory.
    default: ""
  fail-on:
    description: The lowest severity that fails the job, `error` or `warning`
    default: error
  fail-on-unknown:
    description: Fail the job if the change touches a unit that cannot be checked (exit status 3)
    default: "true"
  download:
    description: Download remote charts and bases from the `allowedHosts` of .portolan.yaml
    default: "false"
  review:
    description: Also run `portolan policy review` with these arguments, such as `policies -n shop`. `true` reviews every namespace of `path`. NOT READY and UNKNOWN fail the job.
    default: ""
  review-changes:
    description: Also judge what the change does to network access, with these arguments of `portolan policy review`. `true` judges every namespace of `path`. Without a broker or flows, it checks no traffic.
    default: ""
  comment:
    description: Keep the result of `review-changes` in one comment on the pull request. The job needs the permission `pull-requests` with write access.
    default: "false"
  apply:
    description: Run only `portolan policy apply --yes` with these arguments, such as `policies --context production`. `true` applies `path`. It refuses the job of a pull request, and never ends a trial.
    default: ""
  upload-sarif:
    description: Upload the findings to code scanning. The job needs the permission `security-events` with write access.
    default: "false"

outputs:
  status:
    description: The exit status of `portolan check`
    value: ${{ steps.check.outputs.status }}
  review-status:
    description: The exit status of `portolan policy review`
    value: ${{ steps.review.outputs.status }}
  review-changes-status:
    description: The exit status of `portolan policy review --base`
    value: ${{ steps.review-changes.outputs.status }}
  apply-status:
    description: The exit status of `portolan policy apply`
    value: ${{ steps.apply.outputs.status }}
  sarif-file:
    description: The path of the SARIF file
    value: ${{ steps.check.outputs.sarif-file }}

runs:
  using: composite
  steps:
    - name: Install Portolan
      shell: bash
      env:
        ACTION_REPOSITORY: ${{ github.action_repository }}
        ACTION_REF: ${{ github.action_ref }}
      run: bash "$GITHUB_ACTION_PATH/scripts/action/install.sh"
    - name: Check the manifests
      id: check
      if: ${{ inputs.apply == '' }}
      shell: bash
      env:
        INPUT_PATH: ${{ inputs.path }}
        INPUT_BASE: ${{ inputs.base }}
        INPUT_FAIL_ON: ${{ inputs.fail-on }}
        INPUT_FAIL_ON_UNKNOWN: ${{ inputs.fail-on-unknown }}
        INPUT_DOWNLOAD: ${{ inputs.download }}
        EVENT_BASE: ${{ github.event.pull_request.base.sha || github.event.merge_group.base_sha }}
      run: bash "$GITHUB_ACTION_PATH/scripts/action/check.sh"
    - name: Review the policies
      id: review
      if: ${{ !cancelled() && inputs.review != '' }}
      shell: bash
      env:
        INPUT_PATH: ${{ inputs.path }}
        INPUT_REVIEW: ${{ inputs.review }}
        INPUT_BASE: ${{ inputs.base }}
        INPUT_DOWNLOAD: ${{ inputs.download }}
        EVENT_BASE: ${{ github.event.pull_request.base.sha || github.event.merge_group.base_sha }}
      run: bash "$GITHUB_ACTION_PATH/scripts/action/review.sh"
    - name: Review the change
      id: review-changes
      if: ${{ !cancelled() && inputs.review-changes != '' }}
      shell: bash
      env:
        INPUT_PATH: ${{ inputs.path }}
        INPUT_REVIEW: ${{ inputs.review-changes }}
        INPUT_BASE: ${{ inputs.base }}
        INPUT_DOWNLOAD: ${{ inputs.download }}
        EVENT_BASE: ${{ github.event.pull_request.base.sha || github.event.merge_group.base_sha }}
        PORTOLAN_HOMEPAGE: ${{ github.server_url }}/${{ github.action_repository }}
      run: bash "$GITHUB_ACTION_PATH/scripts/action/review.sh" changes
    - name: Comment on the pull request
      if: ${{ !cancelled() && inputs.comment == 'true' }}
      shell: bash
      env:
        INPUT_PATH: ${{ inputs.path }}
        INPUT_REVIEW: ${{ inputs.review-changes }}
        SUMMARY_FILE: ${{ steps.review-changes.outputs.summary-file }}
        PULL_NUMBER: ${{ github.event.pull_request.number }}
        COMMENT_TOKEN: ${{ github.token }}
      run: bash "$GITHUB_ACTION_PATH/scripts/action/comment.sh"
    - name: Apply the policies
      id: apply
      if: ${{ inputs.apply != '' }}
      shell: bash
      env:
        INPUT_PATH: ${{ inputs.path }}
        INPUT_APPLY: ${{ inputs.apply }}
        INPUT_DOWNLOAD: ${{ inputs.download }}
        EVENT_BASE: ${{ github.event.pull_request.base.sha || github.event.merge_group.base_sha }}
      run: bash "$GITHUB_ACTION_PATH/scripts/action/apply.sh"
    - name: Upload the findings
      if: ${{ !cancelled() && inputs.upload-sarif == 'true' && steps.check.outputs.sarif-file != '' }}
      uses: github/codeql-action/upload-sarif@v4
      with:
        sarif_file: ${{ steps.check.outputs.sarif-file }}
        category: portolan/${{ inputs.path }}
