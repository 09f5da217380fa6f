#!/usr/bin/env bash
# stages.sh WAITING... [-- COMPUTING...]: runs lists of make targets side by side, and prints their results and times.
#
# The targets of a list run one at a time, and a failure stops none of them. The WAITING targets have time-outs. The
# COMPUTING targets have none, and run at the lowest priority. Files that two targets need at the same time must be
# built beforehand.
#
# This script also runs on macOS, with bash 3.2.
set -euo pipefail
cd "$(dirname "$0")/.."

dir=$(mktemp -d)
beside=''
trap 'for list in $beside; do kill -- "-$list" 2>/dev/null || true; done; rm -rf "$dir"' EXIT

clock() { printf '%2d min %02d s' $(($1 / 60)) $(($1 % 60)); }

# stage TARGET NICENESS
stage() {
  local result=ok TIMEFORMAT='%0R %0U %0S' real user system
  echo "=== make $1"
  # In a subshell, or the time would include the lists that end meanwhile.
  (time nice -n "$2" make --no-print-directory "$1" 2>&1) 2>"$dir/$1.time" > >(tee "$dir/$1.log") || result=FAILED
  read -r real user system <<<"$(tail -n 1 "$dir/$1.time")"
  printf '=== %-19s %-6s %s   (CPU %s)\n' "$1" $result "$(clock "$real")" "$(clock $((user + system)))" | tee -a "$dir/results"
}

# list TARGETS NICENESS
list() {
  local target
  for target in $1; do
    stage "$target" "$2" >"$dir/$target.output" 2>&1
    cat "$dir/$target.output" # in one piece
  done </dev/null
}

# start TARGETS NICENESS runs a list in the background, in a process group of its own, so that the trap can end all of it.
start() {
  if [ "$2" -gt 0 ] && [ -e /proc/self/autogroup ]; then
    # Linux first shares the CPU among sessions and cgroups, and a process's niceness counts only within its own. Containers,
    # Chromium and Postgres have their own, and would lose half of the CPU. So the list gets a session with the same niceness.
    export -f list stage clock
    dir=$dir setsid bash -euo pipefail -c 'echo "$2" >/proc/self/autogroup || true; list "$@"' - "$@" &
  else
    set -m
    list "$@" &
    set +m
  fi
  beside="$beside $!"
}

niceness=0
for targets in "${@:2}"; do
  if [ "$targets" = -- ]; then niceness=19; else start "$targets" $niceness; fi
done
for target in $1; do stage "$target" 0; done
for list in $beside; do wait "$list"; done
beside=''

# A long run's failures are repeated at its end, which is all that some viewers of logs show.
for target in $(awk '$3 == "FAILED" { print $2 }' "$dir/results"); do
  printf '\n=== failures of %s\n' "$target"
  grep -E -A 3 '^ *(--- FAIL|✖|not ok|panic:|WARNING: DATA RACE)' "$dir/$target.log" | cut -c 1-240 | head -n 24 || true
done
printf '\nFinished in %s:\n' "$(clock $SECONDS)"
sed 's/^===/ /' "$dir/results"
! grep -q FAILED "$dir/results"
