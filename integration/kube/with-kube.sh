#!/usr/bin/env bash
# with-kube.sh IMAGES COMMAND…: runs a command against a new Kubernetes of one node, and exits with its status.
# IMAGES is the file that images.sh writes. The components come from the PATH, where `make kube-test` provides them.
#
# The cluster and the command share their own network, mount and process namespaces. They cannot reach the host's
# network, and the kernel removes their processes, mounts, addresses and firewall rules when the run ends. This script
# undoes the rest: the state directory, the cgroups and the kernel settings. If it is killed, the next run does that.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin

fail() {
  echo "with-kube.sh: $*" >&2
  exit 1
}
[ $# -gt 1 ] || fail "which images, and which command?"
[ "$(id -u)" -eq 0 ] || fail "a cluster on this machine needs root"
exec 9>/run/weft-kube.lock
flock -n 9 || fail "another run has a cluster here (/run/weft-kube.lock)"

# The files in config/ name this directory and this cgroup too.
state=/var/lib/weft-kube
mapfile -t cgroups < <(findmnt --list --noheadings --types cgroup,cgroup2 --output TARGET | sed 's|$|/weft-kube|')

clean_up() {
  if [ -e $state/settings ]; then
    while IFS=: read -r file value; do
      [ "$(cat "$file")" = "$value" ] || echo "$value" >"$file"
    done <$state/settings
  fi
  # A cgroup cannot be removed until its killed processes have ended.
  local deadline=$((SECONDS + 30))
  for cgroup in "${cgroups[@]}"; do
    until [ ! -e "$cgroup" ] || find "$cgroup" -type d -delete 2>/dev/null; do
      [ $SECONDS -lt $deadline ] || fail "$cgroup cannot be removed"
      sleep 0.1
    done
  done
  rmdir /var/lib/cni /var/lib/kubelet 2>/dev/null || true # something else may have files there
  rm -rf --one-file-system $state
}
finish() {
  trap '' TERM INT HUP
  kill -KILL %% 2>/dev/null || true # the cluster has usually ended already
  clean_up
}
clean_up
trap finish EXIT

mkdir -m 700 $state
# The kubelet changes these settings, which belong to no namespace. A kernel may lack some of them.
grep -sH . /proc/sys/{vm/{overcommit_memory,panic_on_oom},kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}} >$state/settings || true
for cgroup in "${cgroups[@]}"; do
  mkdir -p "$cgroup"
  for file in cpuset.mems cpuset.cpus; do # a new cgroup of version 1 has neither memory nor processors
    [ ! -e "$cgroup/../$file" ] || cat "$cgroup/../$file" >"$cgroup/$file"
  done
done

# The cluster runs in the background, so that a signal interrupts the wait. It ends even if this script is killed.
setpriv --pdeathsig KILL unshare --net --pid --mount-proc --kill-child "$(dirname "$0")/cluster.sh" $state "$@" <&0 9>&- &
wait $!
