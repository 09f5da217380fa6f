#!/usr/bin/env bash
# cluster.sh STATE IMAGES COMMAND…: starts Kubernetes with its files in STATE, and runs the command for at most
# 50 minutes. It is the first process of the namespaces that with-kube.sh creates, so everything ends when it exits.
set -euo pipefail
if [ $$ -ne 1 ]; then
  echo "cluster.sh would change this machine's mounts and network: run with-kube.sh" >&2
  exit 1
fi
state=$1 images=$(realpath "$2")
shift 2
node=10.244.255.1 pods=10.244.0.0/16 services=10.96.0.0/16
export WEFT_KUBE_CLUSTER=1 KUBECONFIG=$state/admin.conf CONTAINERD_ADDRESS=$state/containerd.sock CONTAINERD_NAMESPACE=k8s.io

# start PROGRAM ARGUMENT… starts a component, with a log that is named after it.
start() {
  component=$1
  "$@" >"$component.log" 2>&1 &
}

# await COMMAND… repeats a command until it succeeds. It fails after two minutes, or if the latest component has ended.
await() {
  local deadline=$((SECONDS + 120))
  until timeout 30 "$@" >await.log 2>&1; do
    if [ $SECONDS -ge $deadline ] || ! kill -0 $! 2>/dev/null; then
      echo "cluster.sh: $component has ended or is not ready: $*" >&2
      tail -n 15 ./*.log >&2
      exit 1
    fi
    sleep 0.2
  done
}

cp -r "$(dirname "$0")/config" "$state"
pushd "$state" >/dev/null
mkdir -m 777 volume # pods may run as any user
touch resolv.conf   # pods resolve only the cluster's names
if [ -e /opt/cni/bin/ptp ]; then ln -s /opt/cni/bin plugins; else ln -s /usr/lib/cni plugins; fi

# The components also write to these directories, which must not be the host's.
for dir in /run /var/log /var/lib/cni /var/lib/kubelet; do
  mkdir -p $dir
  mount -t tmpfs tmpfs $dir
done
mount --make-rshared /
ip link set lo up
ip address add $node/32 dev lo
ip route add $services dev lo src $node # a packet needs a route before kube-proxy's rules can redirect it

# One key signs the tokens of service accounts. With the other, the API server calls the kubelet, which trusts that very
# certificate. The API server generates its own serving certificate.
openssl genrsa -out accounts.key 2048
openssl ecparam -genkey -name prime256v1 -noout -out kubelet-client.key
openssl req -x509 -key kubelet-client.key -subj /CN=kube-apiserver -days 1 -out kubelet-client.crt
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens.csv
cat >"$KUBECONFIG" <<EOF
apiVersion: v1
kind: Config
clusters:
- name: weft-kube
  cluster: {server: "https://$node:6443", certificate-authority: apiserver.crt}
users:
- name: admin
  user: {token: "$token"}
contexts:
- name: weft-kube
  context: {cluster: weft-kube, user: admin}
current-context: weft-kube
EOF

start containerd --config config/containerd.toml
await ctr version
ctr images import "$images" >/dev/null

start etcd --data-dir etcd --unsafe-no-fsync --listen-peer-urls http://127.0.0.1:2380 \
  --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
await curl --fail --noproxy '*' http://127.0.0.1:2379/health

start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --service-cluster-ip-range=$services \
  --bind-address=$node --advertise-address=$node --secure-port=6443 --cert-dir="$state" \
  --service-account-issuer=https://kubernetes.default.svc.cluster.local \
  --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key \
  --token-auth-file=tokens.csv --anonymous-auth=false --authorization-mode=RBAC \
  --kubelet-client-certificate=kubelet-client.crt --kubelet-client-key=kubelet-client.key \
  --kubelet-preferred-address-types=InternalIP
await kubectl get --raw /readyz

start kube-controller-manager --kubeconfig="$KUBECONFIG" --bind-address=127.0.0.1 --leader-elect=false \
  --service-account-private-key-file=accounts.key --root-ca-file=apiserver.crt
start kube-scheduler --kubeconfig="$KUBECONFIG" --bind-address=127.0.0.1 --leader-elect=false
# The last four flags leave the kernel's settings alone.
start kube-proxy --kubeconfig="$KUBECONFIG" --hostname-override=weft-kube --proxy-mode=iptables --cluster-cidr=$pods \
  --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0 \
  --iptables-localhost-nodeports=false
start kubelet --kubeconfig="$KUBECONFIG" --config=config/kubelet.yaml --root-dir="$state/kubelet" \
  --hostname-override=weft-kube --node-ip=$node
await kubectl wait --for=condition=Ready --timeout=5s node/weft-kube

# The default service account appears shortly after its namespace.
await kubectl get serviceaccount default --namespace=kube-system
kubectl apply --filename config/system.yaml >/dev/null
await kubectl rollout status deployment/coredns --namespace=kube-system
echo "cluster.sh: a cluster of one node was made in $SECONDS s"

popd >/dev/null
timeout --foreground --kill-after 30 50m "$@"
