#!/usr/bin/env bash
# install.sh PROGRAM... [-- COMMAND...]: provides the programs, then runs the command with them in its PATH.
# install.sh --check PROGRAM...: installs nothing, and fails if a program is missing or too old.
#
# A program in the PATH is used if its version fits. Otherwise it comes from Debian (as root), or from conda-forge
# (with micromamba), Go or npm into bin/tools. Nothing is started. If a program cannot be had, the script says what to
# install and fails.
set -euo pipefail

bin=$(cd "$(dirname "$0")/.." && pwd)/bin
export PATH=$bin/tools:$PATH:/usr/sbin:/sbin

# describe PROGRAM sets its Debian, conda-forge or npm packages, and the oldest version that will do. An exact
# version is for programs whose output changes between versions. A Go module is the last resort.
describe() {
  debian='' conda='' module='' npm='' least='' exact='' folder=bin ask=--version digits='[0-9]+\.[0-9]+\.[0-9]+'
  case $1 in
  busybox | chromium | containerd | curl | firefox-esr | git | haproxy | iptables | make | npm | openssl | pgbouncer | prometheus | strace) debian=$1 ;;
  cni-plugins) debian=containernetworking-plugins ;;
  docker) debian=docker.io ;;
  etcd) debian=etcd-server least=3.4 ;;
  gcc) debian='gcc libc6-dev' ;;
  ip) debian=iproute2 ;;
  node) debian=nodejs least=26.0 ;;
  noto-fonts) debian='fontconfig fonts-noto-core fonts-noto-cjk' ;;
  postgres) debian=postgresql ;;
  redis-server) debian='redis-server redis-tools' least=6.2 ;;
  WebKitWebDriver) debian=webkit2gtk-driver ;;
  Xvfb) debian=xvfb ;;
  wine) debian='wine wine64' ;;
  azurite-blob) npm=azurite exact=3.38.0 ;;
  caddy) conda=caddy least=2.11 ask=version ;;
  coredns) conda=coredns least=1.8.4 ;;
  docker-compose) conda=docker-compose least=5.5 ask=version ;;
  fake-gcs-server) module=github.com/fsouza/fake-gcs-server exact=1.56.1 ask=-help ;;
  golangci-lint) module=github.com/golangci/golangci-lint/v2/cmd/golangci-lint exact=2.16.0 ;; # it must be built with the Go that it checks
  helm) conda=kubernetes-helm least=4.2 ask=version ;;
  kubectl) conda=kubernetes-client least=1.34 ask='version --client' ;;
  kube*) conda=kubernetes-server least=1.34 ;;
  nginx) conda=nginx least=1.30 ask=-v folder=sbin ;; # Debian's cannot follow a name to a new address
  traefik) conda=traefik least=3.7 ask=version ;;
  valkey-server) conda=valkey-server least=9.1 ;;
  versitygw) module=github.com/versity/versitygw/cmd/versitygw exact=1.12.0 ;;
  weed) conda=seaweedfs exact=4.18 ask=version digits='[0-9]+\.[0-9]+' ;;
  *) echo "install.sh does not know $1" >&2 && exit 2 ;;
  esac
  version=$exact$least
  wanted=$1${version:+ $version}${least:+ or later}
}

present() {
  case $1 in
  chromium) type -P "${CHROMIUM:-chromium}" || type -P chromium-browser || type -P google-chrome ;;
  firefox-esr) type -P firefox-esr || type -P firefox ;;
  cni-plugins) [ -e /usr/lib/cni/ptp ] || [ -e /opt/cni/bin/ptp ] ;;
  containerd) type -P containerd ctr runc ;;
  docker) type -P docker dockerd || docker version ;;
  noto-fonts) [ "$(uname)" = Darwin ] || { fc-list -q :lang=ja && fc-list -q :lang=hi; } ;;
  postgres) type -P initdb || compgen -G '/usr/lib/postgresql/*/bin/initdb' ;;
  prometheus) type -P prometheus promtool ;;
  redis-server) type -P redis-server redis-cli ;;
  *) type -P "$1" ;;
  esac >/dev/null 2>&1
}

fits() {
  present "$1" || return
  [ -n "$version" ] || return 0
  local found
  # shellcheck disable=SC2086 # ask has several words
  found=$("$1" $ask 2>&1 | grep -oE "$digits" | sed -n 1p)
  if [ -n "$exact" ]; then [ "$found" = "$exact" ]; else printf '%s\n' "$least" "$found" | sort -c -t . -k 1,1n -k 2,2n -k 3,3n 2>/dev/null; fi && return
  echo "$(type -P "$1") has version ${found:-unknown} and is not used: the tests need $wanted." >&2
  return 1
}

# from_debian PACKAGES
from_debian() (
  packages=$1
  [ "$(id -u)" -eq 0 ] && type -P apt-get >/dev/null || exit
  # Only the binaries are needed: keep apt from starting Redis, a load balancer or a daemon.
  policy=/usr/sbin/policy-rc.d
  if [ ! -e "$policy" ]; then
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod +x "$policy"
    trap 'rm -f "$policy"' EXIT
  fi
  export DEBIAN_FRONTEND=noninteractive
  apt-get update -qq
  # Newer Debian releases package Docker's client separately.
  if [[ $packages == *docker.io* ]] && apt-cache show docker-cli >/dev/null 2>&1; then packages+=' docker-cli'; fi
  # shellcheck disable=SC2086 # a list of packages
  apt-get install -y -qq --no-install-recommends $packages >/dev/null
)

from_conda() {
  [ -n "$conda" ] && type -P micromamba >/dev/null || return
  echo "Installing $conda $version from conda-forge" >&2
  micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "$conda=$version" >/dev/null
}

from_go() {
  [ -n "$module" ] || return
  echo "Building $wanted, which takes some minutes" >&2
  GOBIN=$prefix/bin go install "$module@v$version"
}

from_npm() {
  [ -n "$npm" ] || return
  echo "Installing $npm $version from npm" >&2
  npm install --global --prefix "$prefix" --no-audit --no-fund --ignore-scripts --loglevel=error "$npm@$version" >/dev/null
}

# into_tools PROGRAM provides a program that is not Debian's.
into_tools() (
  prefix=$bin/packages/${conda:-$1}-$version
  mkdir -p "$bin/packages" "$bin/tools"
  # Stages that run side by side may ask for the same program.
  if type -P flock >/dev/null; then exec 9>"$prefix.flock" && flock 9; fi
  if [ ! -x "$prefix/$folder/$1" ]; then
    rm -f "$bin/tools/$1" # of an earlier version
    if fits "$1"; then exit; fi
    { from_conda || from_go || from_npm; } 9>&- || exit
  fi
  [ "$bin/tools/$1" -ef "$prefix/$folder/$1" ] || ln -sf "$prefix/$folder/$1" "$bin/tools/"
)

install=true
if [ "${1:-}" = --check ]; then install=false && shift; fi

programs='' lacking=''
while [ $# -gt 0 ] && [ "$1" != -- ]; do
  describe "$1"
  programs+=" $1"
  if $install && [ -n "$debian" ] && ! fits "$1"; then lacking+=" $debian"; fi
  shift
done
[ -z "$lacking" ] || from_debian "$lacking" || true # the loop below names the programs that are still missing
hash -r

complete=true
for program in $programs; do
  describe "$program"
  if $install && [ -z "$debian" ]; then into_tools "$program" && continue; else fits "$program" && continue; fi
  advice="let Go or npm download $module$npm"
  [ -z "$conda" ] || advice="install micromamba, which fetches $conda from conda-forge"
  [ -z "$debian" ] || advice="on Debian: sudo apt-get install $debian"
  # Debian's Node is too old, and its npm package brings that Node too.
  if [[ $program =~ ^(node|npm)$ ]]; then advice='install a current Node, which includes npm, from https://nodejs.org/en/download'; fi
  if [ "$program" = redis-server ] && type -P redis-server >/dev/null && ! type -P redis-cli >/dev/null; then wanted=redis-cli; fi
  echo "$wanted is missing: put it in the PATH, or $advice" >&2
  complete=false
done
$complete || exit
[ $# -eq 0 ] || exec "${@:2}"
