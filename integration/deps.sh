#!/usr/bin/env bash
# Installs the integration tests' missing dependencies as Debian packages. Without root or apt, prints what to
# install.
set -euo pipefail

missing=()
command -v node >/dev/null && command -v npm >/dev/null || missing+=(nodejs npm)
command -v chromium >/dev/null || missing+=(chromium)
command -v redis-server >/dev/null || missing+=(redis-server)
command -v prometheus >/dev/null && command -v promtool >/dev/null || missing+=(prometheus)
[ ${#missing[@]} -eq 0 ] || exec "$(dirname "$0")/install.sh" "The integration tests" "${missing[@]}"
