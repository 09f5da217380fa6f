# Weft. `make run` serves the playground, `make test` runs the tests.
# `make help` lists the everyday targets, which are in this file. `make help-all` adds those in make/.

# The options are not in .SHELLFLAGS, which macOS's make 3.81 ignores.
SHELL := /bin/bash -eu -o pipefail
.DEFAULT_GOAL := help
MAKE_DIR := $(dir $(lastword $(MAKEFILE_LIST)))make
include $(MAKE_DIR)/variables.mk

##@ Everyday work

LIST_TARGETS = awk -F ':.*\#\# ' '/^\#\#@ / { print "\n" substr($$0, 5) } /^[a-z0-9-]+:.*\#\# / { printf "  %-21s%s\n", $$1, $$2 }'

.PHONY: help help-all
help: ## list the everyday targets
	@$(LIST_TARGETS) $(firstword $(MAKEFILE_LIST))

help-all: ## list all targets: single tests, benchmarks, generators and releases
	@$(LIST_TARGETS) $(MAKEFILE_LIST)

.PHONY: env
env: ## print the variables with which a plain `go test` shares make's build cache: eval "$(make env)"
	@echo "export CGO_ENABLED=$(CGO_ENABLED) GOFLAGS='$(strip $(GOFLAGS))'"

# History needs an archive, so `make run` has one in ./archive unless a variable chooses the storage.
OWN_STORAGE = $(WEFT_ARCHIVE_URL)$(WEFT_ARCHIVE_URL_FILE)$(WEFT_DATA_DIR)$(WEFT_STORE)$(WEFT_REDIS_URL)$(WEFT_REDIS_URL_FILE)$(WEFT_CONFIG)
RUN_ARCHIVE = --archive-url "file://$$(pwd | sed -e 's/%/%25/g' -e 's/?/%3F/g' -e 's/\#/%23/g')/archive"
OWN_RULES   = $(WEFT_RULES)$(WEFT_RULES_FILE)$(WEFT_CONFIG)
RUN_RULES   = $(addprefix --rules-file ,$(wildcard $(PLAYGROUND)/rules.yaml))

.PHONY: run
run: build ## build everything and serve the playground on http://localhost:8080
	@echo 'Starting Weft. Ctrl-C stops it.'
	./$(BIN) serve --dev $(if $(OWN_STORAGE),,$(RUN_ARCHIVE)) $(if $(OWN_RULES),,$(RUN_RULES))

.PHONY: example
example: build $(EXAMPLE)/node_modules/.package-lock.json $(NPM_LIBRARY) ## run the Woven Canvas editor with a backend on http://127.0.0.1:3000
	cd $(EXAMPLE) && export WEFT_BIN='$(abspath $(BIN))' && npm run --silent build && exec node dist/scripts/dev.js

.PHONY: build
build: playground $(BIN) ## build bin/weft with the playground embedded

npm_pack = npm --prefix $(NPM_SOURCE) run --silent tarballs $1 '$(VERSION)' '$(abspath $(DIST))'
# Besides this machine's program, `make npm` packs the programs for a team's CI, containers and Macs.
NPM_PLATFORMS   := linux-amd64 linux-arm64 darwin-arm64
THIS_PLATFORM   := $(shell go env GOOS)-$(shell go env GOARCH)
OTHER_PLATFORMS := $(filter-out $(THIS_PLATFORM),$(NPM_PLATFORMS))

.PHONY: npm
npm: $(NPM_LIBRARY) $(foreach p,$(OTHER_PLATFORMS),$(call program,$p)) ## pack the npm package into dist/, for this machine and NPM_PLATFORMS
	rm -f '$(DIST)'/weftsync-weft-*.tgz
	$(call npm_pack,whole) '$(THIS_PLATFORM)=$(abspath $(BIN))' $(foreach p,$(OTHER_PLATFORMS),'$p=$(abspath $(call program,$p))')

# CI=false, 0, no or off is not CI. internal/testutil/program reads the variable in the same way.
IN_CI = $(filter-out false 0 no off,$(shell echo '$(CI)' | tr A-Z a-z))
# Only `make cluster` and `make test` look for a Redis in this folder.
REDIS_DIR   = $(OUT)/redis
GET_REDIS   = integration/redis.sh '$(REDIS_DIR)'
REDIS_PATH  = PATH='$(abspath $(REDIS_DIR))/path':"$$PATH"
# Prints the stage of `make test` that runs a real cluster, if this machine can. In CI, a missing Redis fails the stage.
CLUSTER_STAGE = if $(GET_REDIS) >&2 || [ -n '$(IN_CI)' ]; then echo test-cluster; \
  elif docker version >/dev/null 2>&1; then echo test-cluster-docker; fi
WHY_NO_DOCKER = $$(case $$(type -P docker && docker version 2>&1) in ('') echo 'docker is missing' ;; \
  (*[Pp]'ermission denied'*) echo 'this user may not use Docker' ;; (*) echo "Docker's daemon does not answer" ;; esac)

.PHONY: test
test: ## run the Go tests, the published client, the judge and a real cluster (needs Go, Node)
	@command -v go >/dev/null || { echo 'Go 1.27 or later is needed in the PATH.' >&2; exit 1; }
	@$(INSTALL) --check node npm
	@cluster=$$($(CLUSTER_STAGE)) status=0; \
	$(REDIS_PATH) integration/stages.sh "build test-linker test-short test-engine test-client $$cluster" -- "test-judge test-module" || status=$$?; \
	[ -n "$$cluster" ] || echo "Left out: the tests of a real cluster, which need Redis 6.2 or later, or Docker: no such Redis could be had, and $(WHY_NO_DOCKER)."; \
	exit $$status

.PHONY: test-long
test-long: ## run everything that CI adds to `make test` (needs root, and installs programs)
	@integration/stages.sh 'programs build-shared build-releases s3-server'
	@integration/stages.sh '$(LONG_WAITING)' '$(LONG_PLATFORM)' -- '$(LONG_COMPUTING)' '$(LONG_CHECKING)'
	@integration/stages.sh '$(LONG_CLUSTERS)' '$(LONG_LIGHT)'

.PHONY: test-release
test-release: ## run the stages that guard a release, as CI does every night (installs programs)
	@integration/stages.sh 'release-programs build-shared'
	@integration/stages.sh '$(RELEASE_WAITING)' -- '$(RELEASE_COMPUTING)' '$(RELEASE_CHECKING)'

.PHONY: check
check: lint-go ## run the Go linters and the short Go tests (needs only Go)
	go test -short -p $(AT_ONCE) ./...

.PHONY: lint
lint: lint-go npm-packages build $(PLAYGROUND)/node_modules/.package-lock.json ## run every linter
	cd $(PLAYGROUND) && npm run --silent lint
	cd $(JUDGE) && npm run --silent lint
	cd $(EDITOR_TEST) && npm run --silent lint
	cd $(NPM_SOURCE) && npm run --silent lint
	cd $(EXAMPLE) && npm run --silent lint
	cd $(APP_EXAMPLE)/page && npm run --silent lint && npm run --silent build

.PHONY: cluster
cluster: redis build $(OUT)/cluster ## serve the playground from three nodes and a Redis on http://localhost:8080
	@# Not `go run`, which reports an interrupt as a failure.
	@$(REDIS_PATH) exec $(OUT)/cluster --weft $(BIN) --logs $(OUT)/cluster-logs $(CLUSTER)

# This comes before the build, so that a machine without a Redis is told at once.
.PHONY: redis
redis:
	@$(GET_REDIS)

.PHONY: image
image: bin/linux-$(IMAGE_ARCH)/weft bin/ca-certificates.crt ## build the container image weft:VERSION and weft:latest, also as bin/weft-image.tar
	$(INSTALL) docker
	VERSION='$(VERSION)' COMMIT='$(COMMIT)' SOURCE_DATE_EPOCH='$(SOURCE_DATE_EPOCH)' ARCH='$(IMAGE_ARCH)' \
	  ./$(DOCKER_TESTS)/with-docker.sh ./$(DOCKER_TESTS)/image.sh

.PHONY: clean
clean: ## remove build output
	rm -rf bin $(DIST) $(PLAYGROUND)/node_modules $(NODE_TESTS)/node_modules $(JUDGE)/node_modules $(JUDGE)/dist $(EDITOR_TEST)/node_modules $(EDITOR_TEST)/dist $(EXAMPLE)/node_modules $(EXAMPLE)/dist $(addprefix $(APP_EXAMPLE)/,app page/node_modules page/dist) $(NPM_SOURCE)/node_modules $(NPM_SOURCE)/dist

include $(addprefix $(MAKE_DIR)/,build.mk ci.mk lint.mk test.mk integration.mk containers.mk bench.mk release.mk)
