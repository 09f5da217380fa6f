#!/usr/bin/env bash
# deps.sh [docker]: installs the missing dependencies of the tests in this directory, or only Docker, as
# Debian packages. Without root or apt, prints what to install. Starts nothing: see with-docker.sh.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin

missing=()
command -v docker >/dev/null && { docker version >/dev/null 2>&1 || command -v dockerd >/dev/null; } || missing+=(docker.io)
if [ "${1:-}" != docker ]; then # packed into images if no registry is reachable
  command -v redis-server >/dev/null || missing+=(redis-server) # also runs as a Sentinel
  command -v redis-cli >/dev/null || missing+=(redis-tools)
  command -v haproxy >/dev/null || missing+=(haproxy)
fi
[ ${#missing[@]} -eq 0 ] || exec "$(dirname "$0")/../install.sh" "Tests with containers" "${missing[@]}"
