##@ Tests in containers and Kubernetes

.PHONY: test-cluster-docker
test-cluster-docker: build $(NODE_TESTS)/node_modules/.package-lock.json ## test a cluster whose Redis is in a container (needs a Docker daemon)
	cd $(DOCKER_TESTS) && WEFT_BIN='$(abspath $(BIN))' go test -count=1 -run $(call tests,$(DOCKER_TESTS),ClusterRooms\b) .

.PHONY: test-docker
test-docker: npm-packages build ## test with Redis, several nodes and a load balancer in containers
	$(DOCKER_TEST) -parallel 4 -timeout 20m -skip $(FAULTS)'|'$(COMPOSE) ./...

.PHONY: test-compose
test-compose: ALSO_NEEDS = docker-compose postgres busybox openssl
test-compose: build ## test compose.yaml, with images made from this machine's programs (needs Docker)
	$(DOCKER_TEST) -timeout 15m -run $(COMPOSE) .

# These tests put their clusters under load, so more than two at a time starve each other on two cores.
.PHONY: test-faults
test-faults: npm-packages build ## test a cluster under every fault, and with crowds of clients (needs Docker)
	$(DOCKER_TEST) -parallel 2 -timeout 30m -run $(FAULTS) ./...
	$(INSTALL) redis-server -- go test -count=1 -tags $(TAGS),weftnext -run $(call tests,cluster,RollbackWaits) ./cluster

ALL_FAULTS = $(call tests,$(DOCKER_TESTS),Faults\b)

.PHONY: chaos
chaos: npm-packages build ## enforce the container tests' time bounds, run the faults at full load and length, and print the measurements
	export WEFT_CHAOS=long; $(DOCKER_TEST) -timeout 20m -skip $(ALL_FAULTS)'|'$(COMPOSE) .
	export WEFT_CHAOS=long; $(DOCKER_TEST) -timeout 60m -v -run $(ALL_FAULTS) .

.PHONY: chart-test
chart-test: ## test the Helm chart, rendered over a matrix of values (no cluster)
	$(CHART_TEST) -skip $(ODD_VALUES) ./...

.PHONY: chart-test-odd
chart-test-odd: ## render the chart with ten plausible mistakes in each value
	$(CHART_TEST) -run $(ODD_VALUES) ./...

KUBE_COMMAND = go test -count=1 -timeout 45m -v -run $(call tests,$(KUBE_TESTS),Kubernetes\b) .

.PHONY: kube-test
kube-test: bin/ca-certificates.crt npm-packages ## test the chart in a local Kubernetes with 200 clients (needs root); see bin/kube-report.md
	$(INSTALL) $(KUBE_PROGRAMS) -- $(DOCKER_TESTS)/with-docker.sh $(KUBE_TESTS)/images.sh $(abspath bin/kube-images.tar)
	cd integration && $(INSTALL) $(KUBE_PROGRAMS) -- go test -count=1 ./helmupgrade -apiserver
	@# The cluster's network has no way out, so the test's modules are fetched first.
	cd $(KUBE_TESTS) && go mod download
	cd $(KUBE_TESTS) && WEFT_KUBE_REPORT=$(abspath bin/kube-report.md) $(INSTALL) \
	  $(KUBE_PROGRAMS) -- ./with-kube.sh $(abspath bin/kube-images.tar) $(KUBE_COMMAND)
