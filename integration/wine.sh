#!/usr/bin/env bash
# wine.sh PREFIX COMMAND...: prepares a Wine prefix in which Go programs start, and runs the command with it.
set -euo pipefail

export WINEPREFIX=$1 WINEDEBUG=-all
shift
trap 'wineserver --kill || true' EXIT # only this prefix's
wine wineboot --init

# Go takes its random numbers from ProcessPrng, which Debian 12's Wine 8.0 lacks. This library forwards
# it to the older function that does the same.
library=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
if [ ! -e "$library" ]; then
  printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >"$WINEPREFIX/prng.def"
  ld -m i386pep --shared -e 0 -o "$library" "$WINEPREFIX/prng.def"
fi
"$@"
