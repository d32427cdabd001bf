# Sourced by the steps. Checks out the base of the change into $directory/base, and sets $old to its version of `path`.
# Without a base, $old is empty.
old=
repository() { git -C "$INPUT_PATH" "$@"; }

base=${INPUT_BASE:-${EVENT_BASE:-none}}
if [ "$base" != none ]; then
  head=$(repository rev-parse HEAD) || fail "path $INPUT_PATH is not in a Git repository, so it has no base"
  # A pull request is checked out as a merge commit. Its first parent can be newer than the base in the event.
  if [ -z "$INPUT_BASE" ] && [[ $GITHUB_REF == refs/pull/*/merge ]] && [ "$head" = "$GITHUB_SHA" ]; then
    base=$(repository cat-file commit HEAD | awk '$1 == "parent" && !found++ { print $2 }')
  fi
  if ! commit=$(repository rev-parse --quiet --verify --end-of-options "$base^{commit}"); then
    repository fetch --quiet --no-tags --depth=1 --end-of-options origin "$base" ||
      fail "the base $base cannot be fetched. Give actions/checkout fetch-depth: 0, or let it keep its credentials."
    commit=$(repository rev-parse FETCH_HEAD)
  fi
  repository worktree add --quiet --detach "$directory/base" "$commit"
  trap 'repository worktree remove --force "$directory/base"' EXIT
  # A directory that the change adds is compared with an empty one.
  old=$directory/base/$(repository rev-parse --show-prefix)
  mkdir -p "$old"
fi
