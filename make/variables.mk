# What the other files share.

# Tests and linters compile as the release does, so that each package is compiled once for all of them.
export CGO_ENABLED := 0
# `go vet` is among the linters, so `go test` does not repeat it.
# The tag leaves out gRPC's debug page. That page executes a template, for which the linker would keep every exported method.
# A command's own -tags replaces this one, and must repeat it.
TAGS := grpcnotrace
export GOFLAGS := $(filter-out -trimpath -vet=off -tags=$(TAGS),$(shell go env GOFLAGS)) -trimpath -vet=off -tags=$(TAGS)
# The linter caches findings with their paths, so a cache shared with another checkout reports excluded ones.
export GOLANGCI_LINT_CACHE := $(CURDIR)/bin/lint-cache

BIN        := bin/weft
DIST       := dist
OUT        := bin
TOOLS      := integration/tools
PLAYGROUND := cmd/weft/playground
ADMIN_PAGE := cmd/weft/adminpage
NPM_SOURCE := npm
NODE_TESTS := integration/node
JUDGE      := integration/judge
EDITOR_TEST := integration/editor
EXAMPLE    := docs/examples/editor
APP_EXAMPLE := docs/examples/app
DOCKER_TESTS := integration/docker
CHART_TESTS := integration/chart
KUBE_TESTS := integration/kube
NPM_CI     := npm ci --no-audit --no-fund --loglevel=error
NODE_TEST  := node --test --test-reporter spec
NPM_PACKAGES := $(addsuffix /node_modules/.package-lock.json,$(NODE_TESTS) $(JUDGE) $(EDITOR_TEST) $(EXAMPLE) $(APP_EXAMPLE)/page)
NPM_LIBRARY := $(NPM_SOURCE)/dist/index.js
INSTALL    := $(CURDIR)/integration/install.sh
GO_MODULES  = $(dir $(shell git ls-files go.mod '*/go.mod' 2>/dev/null))
GO_FILES    = $(wildcard $(shell git ls-files -co --exclude-standard '*.go' '*.lua' '*/reference.md' '$(ADMIN_PAGE)' go.mod go.sum 2>/dev/null))
WEB_FILES   = $(shell git ls-files '$(PLAYGROUND)' '$(NPM_SOURCE)/src/browser' 2>/dev/null | grep -v /dist/)

# The checkout's version (v1.2.3), commit and commit time. Builds report them, and builds of the same commit
# are byte-identical.
CHECKOUT          := $(shell $(TOOLS)/version.sh)
VERSION           := $(word 1,$(CHECKOUT))
COMMIT            := $(word 2,$(CHECKOUT))
SOURCE_DATE_EPOCH := $(word 3,$(CHECKOUT))
GO_BUILD           = CGO_ENABLED=0 go build -trimpath -tags $(TAGS) -buildvcs=false -ldflags '-s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)'
BINARY_NEEDS       = $(GO_FILES) $(PLAYGROUND)/dist/index.html $(OUT)/version
IMAGE_ARCH         = $(shell go env GOARCH)
# The platforms of a release's npm package, and the path of a platform's program.
PLATFORMS         := linux-amd64 linux-arm64 darwin-arm64 darwin-amd64 windows-amd64
program            = $(OUT)/$1/weft$(if $(filter windows-%,$1),.exe)

# $(call tests,FOLDER,NAMES) is a pattern for the tests of FOLDER that begin with Test and one of the names. \b ends a name.
# It stops make if a name matches no test, so that a rename cannot empty a stage.
space := $(subst ,, )
tests  = $(strip $(foreach name,$2,$(call need_test,$1,$(name))) '^Test($(subst $(space),|,$2))')
need_test = $(if $(shell grep -lE '^func Test$2' $1/*_test.go),,$(error no test in $1 matches Test$2))

# These patterns share the tests of a module among the stages.
WITH_TOOLS = $(call tests,integration,AdminPage Browser Compression Editor Timeline GeneratedSchemas MakeCluster QuickStart WebhookExample)
WITH_REDIS = $(call tests,integration,ClientOnThreeNodes\b RestoreDrill\b StoresOfReleases\b WebhooksOutliveNodesAndRedis\b)
ORDINARY   = $(call tests,integration,OrdinaryUse)
ATTACKS    = $(call tests,integration,Attacks Memory Unauthenticated)
REQUESTS   = $(call tests,integration/platform,NoRequestKills)
MACOS      = $(call tests,$(TOOLS),CompilesForMacOS)
GO_INSTALL = $(call tests,$(TOOLS),WithoutACheckout)
FAULTS     = $(call tests,$(DOCKER_TESTS),Faults Crowd Herd Drain SharedRooms)
COMPOSE    = $(call tests,$(DOCKER_TESTS),Compose)
ODD_VALUES = $(call tests,$(CHART_TESTS),OddValues)

# Most tests wait more than they compute, so more of them run at once than there are cores.
AT_ONCE          = $(shell echo $$(( 2 * $$(getconf _NPROCESSORS_ONLN) )))
INTEGRATION_TEST = cd integration && WEFT_BIN=$(abspath $(BIN)) go test -count=1 -timeout 20m
DOCKER_TEST      = cd $(DOCKER_TESTS) && WEFT_BIN=$(abspath $(BIN)) $(INSTALL) docker redis-server haproxy $(ALSO_NEEDS) -- ./with-docker.sh go test -count=1
CHART_TEST       = cd $(CHART_TESTS) && $(INSTALL) helm redis-server -- go test -count=1 -timeout 80m
