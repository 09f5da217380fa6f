##@ The stages of CI

# `make test-long` has two parts. The waiting stages of the first leave a third of two cores idle, and the computing
# stages use that. Kubernetes and the browsers take turns, since together they starve on slow cores.
LONG_WAITING   := test-npm test-ordinary test-browser kube-test
LONG_PLATFORM  := test-platform
LONG_COMPUTING := build-tests lint
LONG_CHECKING  := chart-test
# The second part runs clusters whose leases lapse without CPU, so it begins once all its programs are compiled.
# Its light stages end at about the time when test-faults begins, which needs both cores.
LONG_CLUSTERS  := test-docker test-compose test-faults test-race
LONG_LIGHT     := test-balancers test-monitoring test-embedding

RELEASE_WAITING   := test-judge-long test-valkey test-seaweedfs test-attacks test-requests test-benchmarks test-install test-clouds
RELEASE_COMPUTING := emulators test-reproducible test-macos
RELEASE_CHECKING  := chart-test-odd test-simulator

# These only prepare later stages.
PREPARATIONS := build-tests emulators

.PHONY: list-stages list-release-stages
list-stages: ## print the stages of .ci/run, which GitHub runs as parallel jobs
	@echo test $(filter-out $(PREPARATIONS),$(LONG_WAITING) $(LONG_PLATFORM) $(LONG_COMPUTING) $(LONG_CHECKING) $(LONG_CLUSTERS) $(LONG_LIGHT))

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
build-tests build-releases s3-server emulators lint-go test-macos test-reproducible test-install chart-test chart-test-odd: export GOGC := 300

# With these flags, `go list` fills the build cache, and links nothing.
COMPILE := -export -f '{{""}}'

# Compiles the releases that tests build with program.Release.
.PHONY: build-releases
build-releases:
	source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; for release in c9e4cf7 8336c435 86c516a5; do \
	  git archive --prefix $$release/ $$release | tar -x -C "$$source"; go list -C "$$source/$$release" $(COMPILE) ./cmd/weft; \
	done

# Compiles what the second part of `make test-long` runs.
.PHONY: build-tests
build-tests:
	CGO_ENABLED=1 go list $(COMPILE) -race -test $(EXCEPT_CLUSTER)
	CGO_ENABLED=1 go list $(COMPILE) -race -test $(SMALL_CLUSTERS)
	go list $(COMPILE) -tags $(TAGS),weftnext ./cmd/weft
	go list $(COMPILE) -tags $(TAGS),weftnext -test ./cluster
	go list -C integration $(COMPILE) -test ./balancers ./monitoring
	for module in $(DOCKER_TESTS) integration/embedding $(APP_EXAMPLE); do go list -C $$module $(COMPILE) -test ./...; done

.PHONY: test-deps
test-deps: npm-packages ## install what the integration tests need: npm packages, Chromium, Redis, HAProxy, Prometheus
	$(INSTALL) chromium noto-fonts curl haproxy redis-server prometheus
