#!/usr/bin/env bash
# Installs the local cluster's dependencies that are not built from Go modules, as Debian packages. Needs
# root. Starts nothing: see withkube.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin

missing=()
command -v etcd >/dev/null || missing+=(etcd-server)
command -v containerd >/dev/null && command -v ctr >/dev/null && command -v runc >/dev/null || missing+=(containerd)
[ -e /usr/lib/cni/ptp ] || [ -e /opt/cni/bin/ptp ] || missing+=(containernetworking-plugins)
command -v iptables >/dev/null || missing+=(iptables)
command -v ip >/dev/null || missing+=(iproute2)
# Packed into an image.
command -v redis-server >/dev/null || missing+=(redis-server)
[ ${#missing[@]} -eq 0 ] || exec "$(dirname "$0")/../install.sh" "Tests with a cluster on this machine" "${missing[@]}"
