#!/usr/bin/env bash
# stages.sh FIRST WAITING COMPUTING: runs three lists of make targets, and ends with each target's result and time.
#
# FIRST builds what the others share. The WAITING targets have time-outs, so they run one at a time. The COMPUTING
# targets have none, and run beside them at the lowest priority. Only a failure in FIRST stops the run.
#
# Unless CI is set, whatever lacks a program adds a line to the file TEST_LEFT_OUT instead of failing.
set -euo pipefail
cd "$(dirname "$0")/.."

dir=$(mktemp -d)
beside=''
trap '[ -z "$beside" ] || kill -- "-$beside" 2>/dev/null; rm -rf "$dir"' EXIT
unset TEST_LEFT_OUT
[ -n "${CI:-}" ] || export TEST_LEFT_OUT=$dir/left-out

clock() { printf '%d min %02d s' $(($1 / 60)) $(($1 % 60)); }

# stage TARGET NICENESS
stage() {
  local began=$SECONDS result=ok
  echo "=== make $1"
  TEST_STAGE=$1 nice -n "$2" make --no-print-directory "$1" || result=FAILED
  if [ $result = ok ] && grep -qs "^make $1," "$dir/left-out"; then result='left out'; fi
  printf '=== %-18s %-9s %s\n' "$1" "$result" "$(clock $((SECONDS - began)))" | tee -a "$dir/results"
}

for target in $1; do
  stage "$target" 0
  if grep -q FAILED "$dir/results"; then exit 1; fi
done

set -m # a process group, so that the trap can end all of it
for target in $3; do
  stage "$target" 19 >"$dir/output" 2>&1
  cat "$dir/output" # in one piece
done </dev/null &
beside=$!
set +m
for target in $2; do stage "$target" 0; done
wait "$beside"
beside=''

printf '\nFinished in %s:\n' "$(clock $SECONDS)"
sed 's/^===/ /' "$dir/results"
if [ -s "$dir/left-out" ]; then
  printf '\nLeft out:\n'
  sort -u "$dir/left-out" | sed 's/^/  /'
fi
! grep -q FAILED "$dir/results"
