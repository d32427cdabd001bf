#!/usr/bin/env bash
# Checks the workspace against its base, and writes the job summary and a SARIF file.
set -euo pipefail

fail() {
  echo "::error::$1"
  exit 2
}

for value in "$INPUT_DOWNLOAD" "$INPUT_FAIL_ON_UNKNOWN"; do
  [ "$value" = true ] || [ "$value" = false ] || fail "download and fail-on-unknown must be true or false, not $value"
done
[ -d "$INPUT_PATH" ] || fail "path $INPUT_PATH is not a directory. Run actions/checkout before this action."
# A pull request can replace the directory with a link.
case $(cd -- "$INPUT_PATH" && pwd -L)/ in "$PWD"/*)
  case $(cd -- "$INPUT_PATH" && pwd -P)/ in
  "$(pwd -P)"/.git/*) fail "path $INPUT_PATH is a link into .git" ;;
  "$(pwd -P)"/*) ;;
  *) fail "path $INPUT_PATH is a link out of the workspace" ;;
  esac
  ;;
esac
directory=$(mktemp -d "$RUNNER_TEMP/portolan.XXXXXX")
flags=("--from=$INPUT_PATH" "--fail-on=$INPUT_FAIL_ON")
[ "$INPUT_DOWNLOAD" = false ] || flags+=(--download)

source "$GITHUB_ACTION_PATH/scripts/action/base.sh"
[ -z "$old" ] || flags+=("--base=$old")

# A pull request can change any file, so even a kustomization that `path` names may not read other files or use the network.
export PORTOLAN_UNTRUSTED=1
status=0
portolan check "${flags[@]}" -o md >"$directory/summary.md" || status=$?
echo "status=$status" >>"$GITHUB_OUTPUT"
case $status in 0 | 1 | 3) ;; *) exit "$status" ;; esac
# GitHub rejects a summary of more than 1 MiB.
head -c 1000000 "$directory/summary.md" >>"$GITHUB_STEP_SUMMARY"
# Findings quote the manifests, whose text must not be read as workflow commands.
token=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
echo "::stop-commands::$token"
cat "$directory/summary.md"
echo "::$token::"

PORTOLAN_PROGRESS=0 portolan check "${flags[@]}" -o sarif >"$directory/portolan.sarif" || [ $? = "$status" ]
echo "sarif-file=$directory/portolan.sarif" >>"$GITHUB_OUTPUT"
[ "$status" != 3 ] || [ "$INPUT_FAIL_ON_UNKNOWN" = true ] || exit 0
exit "$status"
