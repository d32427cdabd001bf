#!/usr/bin/env bash
# Runs one step of closing the shop of test/lab/shop: record, decide, enforce or verify. It runs on kind and in the lab.
# It needs portolan, kubectl, jq and the chart, and writes to policies/ in the current directory.
# CLIENT_LOGS is a directory with a growing file for each client, which has the line "ok" or "failed" for each request.
set -euo pipefail
shopt -s inherit_errexit

start=(--start data --start edge --start shop)
closed='.namespaces[] | select(.namespace | IN("data", "edge", "shop"))'
intrusion='sandbox/intruder → data/redis:6379'
patience_seconds=300

fail() {
  echo "$*" >&2
  exit 1
}

wait_until() {
  local deadline=$((SECONDS + patience_seconds))
  until "$@"; do
    ((SECONDS < deadline)) || fail "Timed out: $*"
    sleep 1
  done
}

review() {
  portolan policy review policies --broker -A "$@"
}

# Prints the items of the shop, one JSON object per line. The statuses 1 and 3 are verdicts.
items() {
  { review "$@" -o json || [[ $? == [13] ]]; } | jq -c "[$closed | .items[]] | unique_by(.id)[]"
}

# Prints the results of a client, from its first success on.
results() {
  sed -nE '/^ok$/,$ { /^(ok|failed)$/p }' "$CLIENT_LOGS/$1"*.log
}

has_results() {
  (($(results "$1" | wc -l) >= $2))
}

intruder_fails() {
  [ "$(results sandbox.intruder | tail -n 3 | grep -cx failed)" = 3 ]
}

# The names of the visitor and of the payment server depend on the cluster.
is_recorded() {
  local titles title
  titles=$(items "${start[@]}" | jq -r .title)
  for title in '.* → edge/proxy:8080' 'edge/proxy → shop/web:8080' 'shop/web → shop/api:8080' 'shop/api → .*:80' \
    {shop/api,shop/worker,data/backup}' → data/redis:6379' "$intrusion"; do
    if ! grep -qx "$title" <<<"$titles"; then
      echo "Not recorded yet: $title"
      return 1
    fi
  done
}

record() {
  kubectl -n data create job recorded --from=cronjob/backup
  kubectl -n data wait job/recorded --for=condition=Complete --timeout="${patience_seconds}s"
  for client in visitor shop.worker sandbox.intruder; do wait_until has_results "$client" 2; done
  wait_until is_recorded
}

# Denies the intruder and allows the rest. The last review exits with status 0 only if it is READY.
decide() {
  local id lines flags
  id=$(items "${start[@]}" | jq -er --arg title "$intrusion" 'select(.title == $title).id')
  lines=$(items "${start[@]}" --deny "$id" --reason 'not ours' | jq -r '"--allow", .id')
  mapfile -t flags <<<"$lines"
  review "${flags[@]}" "$@"
}

# Runs the line that the review prints under "Or enforce now".
enforce() {
  local commands
  commands=$(review | awk '/Or enforce now/ { wanted = 1 } wanted && /^ *(kubectl|portolan) / { print; wanted = 0 }')
  [ -n "$commands" ] || fail 'The review printed no commands to enforce the policies.'
  bash -x -o pipefail -c "$commands --yes"
}

verify() {
  wait_until intruder_fails
  for client in visitor shop.worker; do
    wait_until has_results "$client" $(($(results "$client" | wc -l) + 2))
    [[ $(results "$client") != *failed* ]] || fail "A request of $client has failed."
  done
  echo 'The intruder is blocked, and no wanted request has failed.'
}

case ${1-} in
record | decide | enforce | verify) "$@" ;;
*) fail "Usage: $0 record|decide [REVIEW FLAGS]|enforce|verify" ;;
esac
