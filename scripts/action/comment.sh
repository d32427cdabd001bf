#!/usr/bin/env bash
# Keeps the summary of a change in one comment on its pull request. If that fails, the job summary still has it.
set -euo pipefail

give_up() {
  echo "::notice::Portolan did not comment on the pull request, because $1. The job summary has the result."
  exit 0
}

[ -n "$PULL_NUMBER" ] && [ -s "$SUMMARY_FILE" ] || exit 0
command -v jq >/dev/null || give_up 'the runner lacks jq'

# Each job of a matrix has other arguments, and so a comment of its own.
marker="<!-- portolan $(printf '%s %s' "$INPUT_PATH" "$INPUT_REVIEW" | cksum | cut -d ' ' -f 1) -->"
issues=$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/issues

# The token comes from standard input, so that no list of processes shows it.
request() {
  curl --fail --silent --show-error --max-time 60 --header @- --header 'Accept: application/vnd.github+json' "$@" \
    <<<"Authorization: Bearer $COMMENT_TOKEN"
}
denied='GitHub refused the request. The job needs the permission pull-requests: write, which a fork does not get'

id=''
for ((page = 1; ; page++)); do
  comments=$(request "$issues/$PULL_NUMBER/comments?per_page=100&page=$page") || give_up "$denied"
  # Anyone can write a comment with the marker, and could edit it afterward.
  id=$(jq --arg marker "$marker" 'first(.[] | select(.user.login == "github-actions[bot]" and (.body | startswith($marker))) | .id)' <<<"$comments")
  [ -z "$id" ] && [ "$(jq length <<<"$comments")" -eq 100 ] || break
done

body=$(mktemp "$RUNNER_TEMP/portolan.XXXXXX")
# GitHub rejects a comment of more than 65,536 characters.
jq --raw-input --slurp --arg marker "$marker" '{body: ($marker + "\n" + .[:65000])}' "$SUMMARY_FILE" >"$body"
target=("$issues/$PULL_NUMBER/comments")
[ -z "$id" ] || target=(--request PATCH "$issues/comments/$id")
request --header 'Content-Type: application/json' --data-binary "@$body" "${target[@]}" >/dev/null || give_up "$denied"
