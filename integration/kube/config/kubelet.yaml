apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: "unix:///var/lib/weft-kube/containerd.sock"
address: "10.244.255.1"
healthzBindAddress: 127.0.0.1
readOnlyPort: 0
authentication:
  anonymous: {enabled: false}
  webhook: {enabled: false}
  x509: {clientCAFile: "/var/lib/weft-kube/kubelet-client.crt"}
authorization: {mode: AlwaysAllow}
clusterDNS: ["10.96.0.10"]
clusterDomain: cluster.local
resolvConf: "/var/lib/weft-kube/resolv.conf"
cgroupDriver: cgroupfs
cgroupRoot: "/weft-kube"
enforceNodeAllocatable: []
failSwapOn: false
makeIPTablesUtilChains: false
# A disk that is nearly full, and images that nobody uses just now, are none of its business here.
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: "0%", nodefs.available: "0%", nodefs.inodesFree: "0%", imagefs.available: "0%", imagefs.inodesFree: "0%"}
