##@ The stages of CI

# The stages that wait most come first, while the programs of the later stages are compiled beside them.
# The light stages hardly load the machine, and run beside the first stage. Kubernetes and the browsers each keep
# two slow cores busy, so they take turns.
LONG_LIGHT     := test-balancers test-monitoring test-platform test-embedding
LONG_WAITING   := test-docker test-compose test-faults test-race kube-test test-browser test-ordinary test-npm
LONG_COMPUTING := build-race s3-server lint
LONG_CHECKING  := chart-test

RELEASE_WAITING   := test-judge-long test-valkey test-seaweedfs test-attacks test-requests test-benchmarks test-install test-clouds
RELEASE_COMPUTING := emulators test-reproducible test-macos
RELEASE_CHECKING  := chart-test-odd test-simulator

# These only prepare later stages.
PREPARATIONS := build-race s3-server emulators

.PHONY: list-stages list-release-stages
list-stages: ## print the stages of .ci/run, which GitHub runs as parallel jobs
	@echo test $(filter-out $(PREPARATIONS),$(LONG_WAITING) $(LONG_LIGHT) $(LONG_COMPUTING) $(LONG_CHECKING))

list-release-stages: ## print the stages of `make test-release`
	@echo $(filter-out $(PREPARATIONS),$(RELEASE_WAITING) $(RELEASE_COMPUTING) $(RELEASE_CHECKING))

KUBE_PROGRAMS := kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl helm coredns \
  etcd containerd cni-plugins iptables ip redis-server curl docker openssl

.PHONY: programs
programs: ## install the programs of `make test-long` from Debian and conda-forge
	$(INSTALL) busybox caddy chromium curl docker docker-compose firefox-esr gcc haproxy nginx openssl pgbouncer postgres \
	  prometheus traefik WebKitWebDriver Xvfb $(KUBE_PROGRAMS)

.PHONY: release-programs
release-programs: ## install the programs of `make test-release` from Debian and conda-forge
	$(INSTALL) helm redis-server valkey-server weed

.PHONY: s3-server
s3-server: ## install the server that stands in for S3
	$(INSTALL) versitygw

.PHONY: emulators
emulators: ## install the servers that stand in for GCS and Azure
	$(INSTALL) fake-gcs-server azurite-blob

# The files that stages of different lists need, and would otherwise write at the same time.
.PHONY: build-shared
build-shared: build npm-packages $(PLAYGROUND)/node_modules/.package-lock.json $(OUT)/linux-$(IMAGE_ARCH)/weft bin/ca-certificates.crt

# These stages mostly compile, which takes less time with fewer garbage collections.
build-race s3-server emulators lint-go test-macos test-reproducible test-install chart-test chart-test-odd: export GOGC := 300

# Fills the build cache for test-race, and links nothing.
.PHONY: build-race
build-race:
	CGO_ENABLED=1 go list -race -export -test -f '{{""}}' $(EXCEPT_CLUSTER)
	CGO_ENABLED=1 go list -race -export -test -f '{{""}}' $(SMALL_CLUSTERS)

.PHONY: test-deps
test-deps: npm-packages ## install what the integration tests need: npm packages, Chromium, Redis, HAProxy, Prometheus
	$(INSTALL) chromium noto-fonts curl haproxy redis-server prometheus
