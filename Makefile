# Weft. `make run` serves the playground, `make test` runs every test.
# `make help` lists the rest.

SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

# Tests and linters compile as the release does, so that each package is compiled once for all of them.
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath

BIN        := bin/weft
DIST       := dist
OUT        := bin
TOOLS      := integration/tools
PLAYGROUND := cmd/weft/playground
ADMIN_PAGE := cmd/weft/adminpage
NODE_TESTS := integration/node
JUDGE      := integration/judge
EDITOR_TEST := integration/editor
DOCKER_TESTS := integration/docker
CHART_TESTS := integration/chart
KUBE_TESTS := integration/kube
NPM_CI     := npm ci --no-audit --no-fund --loglevel=error
# Skip the modules under KUBE_TESTS: they have almost no code and take minutes to build third-party programs.
GO_MODULES  = $(filter-out $(KUBE_TESTS)/%/,$(dir $(shell git ls-files go.mod '*/go.mod' 2>/dev/null)))
GO_FILES    = $(shell git ls-files '*.go' '*.lua' go.mod go.sum 2>/dev/null)
WEB_FILES   = $(shell git ls-files '$(PLAYGROUND)' 2>/dev/null | grep -v /dist/)

# The checkout's version (v1.2.3), commit and commit time. Builds report them, and builds of the same commit
# are byte-identical.
CHECKOUT          := $(shell $(TOOLS)/version.sh)
VERSION           := $(word 1,$(CHECKOUT))
COMMIT            := $(word 2,$(CHECKOUT))
SOURCE_DATE_EPOCH := $(word 3,$(CHECKOUT))
GO_BUILD           = CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags '-s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)'
BINARY_NEEDS       = $(GO_FILES) $(PLAYGROUND)/dist/index.html $(OUT)/version
IMAGE_ARCH         = $(shell go env GOARCH)

.PHONY: help
help: ## list the targets
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 18

.PHONY: run
run: build ## build everything and serve the playground on http://localhost:8080
	./$(BIN) serve --dev

.PHONY: build
build: playground $(BIN) ## build bin/weft with the playground embedded

$(BIN): $(BINARY_NEEDS)
	$(GO_BUILD) -o $@ ./cmd/weft

$(OUT)/linux-%/weft: $(BINARY_NEEDS)
	GOOS=linux GOARCH=$* $(GO_BUILD) -o $@ ./cmd/weft

# Rewritten only when the version changes, which rebuilds everything that embeds it.
$(OUT)/version: ALWAYS
	@mkdir -p $(@D)
	@echo '$(VERSION) $(COMMIT)' | cmp -s - $@ || echo '$(VERSION) $(COMMIT)' > $@
.PHONY: ALWAYS

.PHONY: playground
playground: $(PLAYGROUND)/dist/index.html ## build the playground's page (Node, npm)

$(PLAYGROUND)/dist/index.html: $(WEB_FILES)
	cd $(PLAYGROUND) && $(NPM_CI) && npm run --silent build
	@touch $@

.PHONY: test
test: docker-deps test-compat test-go test-integration ## run every test (installs what they need)
	@# The container tests mostly wait out faults, so run other tests alongside them.
	$(MAKE) --no-print-directory --jobs=2 --output-sync=target --assume-old=test-deps --assume-old=docker-deps --assume-old=build test-docker chart-test test-release lint

.PHONY: check
check: lint-go ## run the Go linters and the short Go tests (needs only Go)
	@# Most tests wait more than they compute, so run more packages at once than there are cores.
	go test -short -p $$(( 2 * $$(getconf _NPROCESSORS_ONLN) )) ./...

.PHONY: lint
lint: lint-go lint-judge lint-editor ## run every linter

.PHONY: lint-judge
lint-judge: $(JUDGE)/node_modules/.package-lock.json
	cd $(JUDGE) && npm run --silent lint

$(JUDGE)/node_modules/.package-lock.json: $(JUDGE)/package-lock.json
	cd $(JUDGE) && $(NPM_CI)

.PHONY: lint-editor
lint-editor: $(EDITOR_TEST)/node_modules/.package-lock.json
	cd $(EDITOR_TEST) && npm run --silent lint

$(EDITOR_TEST)/node_modules/.package-lock.json: $(EDITOR_TEST)/package-lock.json
	cd $(EDITOR_TEST) && $(NPM_CI)

.PHONY: lint-go
lint-go: bin/golangci-lint ## run gofmt and golangci-lint (with go vet) on every Go module; see .golangci.yml
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "not formatted:"; gofmt -l $$(git ls-files '*.go'); exit 1; }
	status=0; for module in $(GO_MODULES); do \
	  (cd $$module && nice $(abspath bin/golangci-lint) run --config $(abspath .golangci.yml) --timeout 15m ./...) || status=1; \
	done; exit $$status

bin/golangci-lint: $(TOOLS)/go.mod
	cd $(TOOLS) && nice go build -o $(abspath $@) github.com/golangci/golangci-lint/v2/cmd/golangci-lint

.PHONY: vulncheck
vulncheck: ## run govulncheck on every Go module (needs network access)
	cd $(TOOLS) && go build -o $(abspath bin/govulncheck) golang.org/x/vuln/cmd/govulncheck
	for module in $(GO_MODULES); do (cd $$module && $(abspath bin/govulncheck) ./...); done

.PHONY: docker-deps
docker-deps: ## install Docker, redis-server and haproxy if missing
	./$(DOCKER_TESTS)/deps.sh

.PHONY: test-go
test-go: ## run the Go tests (cluster tests use redis-server) and every benchmark once
	CGO_ENABLED=1 go test -race -shuffle=on -timeout 20m ./...
	go test -run TestSimulation -timeout 10m ./cluster/internal/replog
	cd $(KUBE_TESTS) && go test ./images ./withkube
	go test -run '^$$' -bench . -benchtime 1x -timeout 10m ./... > /dev/null

# The tests start whatever is called redis-server. The simulator (replog) starts none.
.PHONY: test-valkey
test-valkey: bin/as-redis/redis-server ## run the cluster's Go tests against Valkey (installs it with micromamba if missing)
	$< --version
	PATH="$(abspath $(<D)):$$PATH" go test -count=1 -parallel 4 -timeout 15m $$(go list ./cluster/... | grep -v /replog)

bin/as-redis/redis-server:
	command -v valkey-server || test -x bin/valkey/bin/valkey-server || micromamba create -q -y -p $(abspath bin/valkey) -c conda-forge valkey-server
	mkdir -p $(@D)
	ln -sf "$$(command -v valkey-server || echo $(abspath bin/valkey/bin/valkey-server))" $@

.PHONY: test-release
test-release: playground ## check that a release is correct and reproducible
	cd $(TOOLS) && nice go test -count=1 -timeout 20m $$(go list ./... | grep -v /compat)

.PHONY: test-compat
test-compat: ## check the Go API, settings, commands, HTTP API and chart values against every release
	cd $(TOOLS) && go test -count=1 ./compat

.PHONY: record-release
record-release: ## write the record that test-compat checks against (RELEASE=v1.2.3)
	cd $(TOOLS)/compat && go run . $(RELEASE)

.PHONY: test-deps
test-deps: $(JUDGE)/node_modules/.package-lock.json $(EDITOR_TEST)/node_modules/.package-lock.json ## install what the integration tests need: npm packages, Chromium, Redis, Prometheus
	./integration/deps.sh
	cd $(NODE_TESTS) && $(NPM_CI)

.PHONY: test-integration
test-integration: test-deps build ## test against the published client and server, and in a browser
	cd integration && WEFT_BIN=$(abspath $(BIN)) go test -count=1 -timeout 20m ./...

.PHONY: judge
judge: build $(JUDGE)/node_modules/.package-lock.json ## play 200 random stories with whole clients, on one node and on a cluster (needs redis-server)
	cd $(JUDGE) && npm run --silent build && JUDGE_SEEDS=$${JUDGE_SEEDS:-200} WEFT_BIN=$${WEFT_BIN:-$(abspath $(BIN))} node dist/main.js

.PHONY: attacks
attacks: build ## run the resource attacks at full size with exact time bounds (needs redis-server, a quiet machine); see bin/attack-report.md
	cd integration && WEFT_ATTACKS=strict WEFT_BIN=$(abspath $(BIN)) go test -count=1 -timeout 20m -v -run '^Test(Memory|Attacks)' .

.PHONY: pictures
pictures: test-deps build ## retake the README's screenshots of the admin page (needs redis-server)
	cd integration && WEFT_BIN=$(abspath $(BIN)) go test -count=1 -run '^TestAdminPage$$' .
	cp integration/screenshots/admin-killed.png $(ADMIN_PAGE)/picture.png
	cp integration/screenshots/admin-390-dark.png $(ADMIN_PAGE)/phone.png

.PHONY: test-docker
test-docker: test-deps docker-deps build ## test with Redis, several nodes and a load balancer in containers
	cd $(DOCKER_TESTS) && WEFT_BIN=$(abspath $(BIN)) ./with-docker.sh go test -count=1 -timeout 20m ./...

.PHONY: chart-test
chart-test: ## test the Helm chart, rendered over a matrix of values (no cluster)
	cd $(CHART_TESTS) && nice go test -count=1 -timeout 15m ./...

.PHONY: chart-docs
chart-docs: ## generate the chart's README from its template and values.yaml
	cd $(CHART_TESTS) && go test -count=1 -run TestReadmeIsCurrent . -update

.PHONY: chaos
chaos: test-deps docker-deps build ## run test-docker's faults at full load and length, and print the measurements (25 min)
	cd $(DOCKER_TESTS) && WEFT_CHAOS=long WEFT_BIN=$(abspath $(BIN)) ./with-docker.sh go test -count=1 -timeout 60m -v -run '^TestFaults$$' .

.PHONY: kube-test
kube-test: bin/ca-certificates.crt ## test the chart in a local Kubernetes with 200 clients (needs root); see bin/kube-report.md
	./$(KUBE_TESTS)/deps.sh
	cd $(NODE_TESTS) && $(NPM_CI)
	cd $(KUBE_TESTS) && go build -o $(abspath bin/withkube) ./withkube
	cd $(KUBE_TESTS) && WEFT_KUBE_REPORT=$(abspath bin/kube-report.md) $(abspath bin/withkube) \
	  go test -count=1 -timeout 45m -v -run '^TestKubernetes$$' .

.PHONY: fuzz
fuzz: ## fuzz every target for FUZZTIME (default 30s)
	for pkg in $$(go list ./...); do \
	  for target in $$(go test -list '^Fuzz' $$pkg | grep ^Fuzz || true); do \
	    go test -run '^$$' -fuzz "^$$target$$" -fuzztime $${FUZZTIME:-30s} $$pkg; \
	  done; \
	done

.PHONY: bench
bench: build test-deps ## benchmark Weft against the published server (BENCH='--rounds 1' for options)
	cd integration && go run ./bench --weft $(abspath $(BIN)) $(BENCH)

.PHONY: size
size: build ## measure the cost of sockets, rooms and edits, for capacity planning (3 min)
	cd integration && go run ./size --weft $(abspath $(BIN))

.PHONY: cluster
cluster: build ## run Redis, three nodes and a load balancer locally, with the playground (needs redis-server, haproxy)
	cd integration && go run ./cluster --weft $(abspath $(BIN)) $(CLUSTER)

.PHONY: bench-cluster
bench-cluster: build ## benchmark three nodes that share a Redis (BENCH='--rounds 1' for options)
	cd integration && go run ./benchcluster --weft $(abspath $(BIN)) $(BENCH)

.PHONY: image
image: bin/linux-$(IMAGE_ARCH)/weft bin/ca-certificates.crt ## build the container image weft:VERSION and weft:latest, also as bin/weft-image.tar
	./$(DOCKER_TESTS)/deps.sh docker
	VERSION='$(VERSION)' COMMIT='$(COMMIT)' SOURCE_DATE_EPOCH='$(SOURCE_DATE_EPOCH)' ARCH='$(IMAGE_ARCH)' \
	  ./$(DOCKER_TESTS)/with-docker.sh ./$(DOCKER_TESTS)/image.sh

bin/ca-certificates.crt: $(TOOLS)/cacerts/main.go $(TOOLS)/go.sum
	mkdir -p $(@D)
	cd $(TOOLS) && go run ./cacerts > $(abspath $@).new
	mv $@.new $@

.PHONY: version
version: ## print the version of this checkout
	@echo '$(VERSION)'

.PHONY: release
release: $(OUT)/linux-amd64/weft $(OUT)/linux-arm64/weft ## write static binaries, checksums and an SBOM to dist/
	rm -rf '$(DIST)'
	mkdir -p '$(DIST)'
	for arch in amd64 arm64; do cp $(OUT)/linux-$$arch/weft '$(DIST)/weft-$(VERSION)-linux-'$$arch; done
	cd $(TOOLS) && go run ./sbom -version '$(VERSION)' -created '$(SOURCE_DATE_EPOCH)' \
	  -out '$(abspath $(DIST))/weft-$(VERSION).spdx.json' '$(abspath $(DIST))'/weft-*
	cd '$(DIST)' && sha256sum weft-* > SHA256SUMS
	@cat '$(DIST)/SHA256SUMS'

.PHONY: docs
docs: ## generate docs/settings.md from the setting definitions
	go run ./cmd/weft config reference > docs/settings.md

.PHONY: clean
clean: ## remove build output
	rm -rf bin $(DIST) $(PLAYGROUND)/node_modules $(NODE_TESTS)/node_modules $(JUDGE)/node_modules $(JUDGE)/dist $(EDITOR_TEST)/node_modules $(EDITOR_TEST)/dist
