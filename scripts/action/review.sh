#!/usr/bin/env bash
# Runs `portolan policy review` on the workspace, and adds its Markdown to the job summary.
# With the argument `changes`, it judges only the change from the base.
set -euo pipefail

# The step that comments reads the file.
summarize() {
  local file
  file=$(mktemp "$RUNNER_TEMP/portolan.XXXXXX")
  printf '%s\n' "$1" | tee "$file" >>"$GITHUB_STEP_SUMMARY"
  echo "summary-file=$file" >>"$GITHUB_OUTPUT"
}

fail() {
  echo "::error::$1"
  summarize "**Portolan did not review the policies:** $1"
  exit 2
}

read -r -d '' -a words <<<"$INPUT_REVIEW" || true
case ${words[0]:-false} in
false) exit 0 ;;
true) words=("$INPUT_PATH" "${words[@]:1}") ;;
-*) words=("$INPUT_PATH" "${words[@]}") ;;
esac
scope=(-A)
has_base=false
for word in "${words[@]:1}"; do
  case $word in
  -n* | --namespace* | -A | --all-namespaces) scope=() ;;
  --base | --base=*) has_base=true ;;
  # The pull request would choose the hosts of a download.
  --allow* | --deny* | --never* | --remove* | --download)
    echo "::error::review only reads the workspace, so it does not take $word"
    exit 2
    ;;
  esac
done

if [ "${1:-}" = changes ] && [ "$has_base" = false ]; then
  directory=$(mktemp -d "$RUNNER_TEMP/portolan.XXXXXX")
  source "$GITHUB_ACTION_PATH/scripts/action/base.sh"
  [ -n "$old" ] || fail "review-changes needs a pull request, a merge group or the input base"
  words+=("--base=$directory/base")
  # The settings of the base name the allowed hosts.
  [ "$INPUT_DOWNLOAD" != true ] || words+=(--download)
elif [ "$INPUT_DOWNLOAD" = true ] && [ -z "$EVENT_BASE$INPUT_BASE" ]; then
  words+=(--download)
fi

# A pull request can change any file, so nothing outside the repository is read, and no plugin runs.
export PORTOLAN_UNTRUSTED=1
status=0
errors=$(mktemp "$RUNNER_TEMP/portolan.XXXXXX")
summary=$(portolan policy review "${words[@]}" ${scope[@]+"${scope[@]}"} -o md 2>"$errors") || status=$?
log=$summary$'\n'$(<"$errors")
if [ -z "$summary" ]; then
  # The indentation makes a code block, which no text of the error can end.
  summary=$'**Portolan did not review the policies.**\n\n'$(tr -d '\r' <"$errors" | sed 's/^/    /')
  if [ -n "${PORTOLAN_BROKER:-}" ] && [ -z "${PORTOLAN_TOKEN:-}" ]; then
    summary+=$'\n\nThe job has a broker and no `PORTOLAN_TOKEN`. A pull request from a fork or from Dependabot gets no secrets.'
  fi
fi
if [ -n "${PORTOLAN_TOKEN:-}" ]; then
  summary=${summary//"$PORTOLAN_TOKEN"/***}
  log=${log//"$PORTOLAN_TOKEN"/***}
fi
echo "status=$status" >>"$GITHUB_OUTPUT"
# GitHub rejects a summary of more than 1 MiB, and a character can have three bytes.
summarize "${summary:0:330000}"
# The review quotes the files, whose text must not be read as workflow commands.
token=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
printf '::stop-commands::%s\n%s\n::%s::\n' "$token" "$log" "$token"
# Only READY passes, whatever fail-on-unknown says.
exit "$status"
