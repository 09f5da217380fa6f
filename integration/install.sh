#!/usr/bin/env bash
# install.sh WHO PACKAGE...: installs Debian packages as root, or prints that WHO needs them. Starts nothing.
set -euo pipefail

who=$1
shift
if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null; then
  echo "$who need: $*. Install them, for example by: sudo apt-get install $*" >&2
  exit 1
fi

# Only the binaries are needed: keep apt from starting Redis, a load balancer or a daemon.
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
  printf '#!/bin/sh\nexit 101\n' >"$policy"
  chmod +x "$policy"
  trap 'rm -f "$policy"' EXIT
fi
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
case " $* " in *" docker.io "*)
  # Newer Debian releases package the client separately.
  if apt-cache show docker-cli >/dev/null 2>&1; then set -- "$@" docker-cli; fi ;;
esac
apt-get install -y -qq --no-install-recommends "$@" >/dev/null
