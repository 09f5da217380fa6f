##@ Go tests

.PHONY: test-short
test-short: ## run the Go tests that need no server, except the engine's
	go test -short -shuffle=on -p $(AT_ONCE) -parallel $(AT_ONCE) $$(go list ./... | grep -v /internal/engine)

.PHONY: test-engine
test-engine: ## run the engine's tests at full length; the long tests skip under the race detector
	go test -shuffle=on ./internal/engine/...

# Weft calls the first of these methods, and never the second.
.PHONY: test-linker
test-linker: $(BIN) ## check that the linker has dropped the methods that the binary never calls
	grep -qaF 'service/s3.(*Client).PutObject' $(BIN)
	@if grep -qaF 'service/s3.(*Client).PutBucketWebsite' $(BIN); then \
	  echo "$(BIN) has methods that it never calls. The linker keeps them if a template is executed, or reflect looks a method up."; \
	  echo "To find the caller: go build -tags $(TAGS) -ldflags=-dumpdep -o /dev/null ./cmd/weft 2>&1 | grep '<ReflectMethod>'"; \
	  exit 1; \
	fi

# Under the race detector, the packages that start whole clusters run apart and with few partitions. test-valkey runs
# package cluster with all of them.
RACE_TEST      = CGO_ENABLED=1 go test -race -shuffle=on -timeout 30m
SMALL_CLUSTERS = -tags $(TAGS),weftfew ./cluster . ./cmd/weft/internal/commands ./cmd/weft/internal/server
EXCEPT_CLUSTER = $$(go list ./... | grep -vE '(weftsync/weft|/cluster|/internal/commands|/internal/server)$$')

.PHONY: test-race
test-race: ## run all Go tests with the race detector (some use redis-server, Postgres and versitygw)
	$(INSTALL) gcc redis-server postgres pgbouncer versitygw
	status=0; \
	$(RACE_TEST) -p 3 -parallel 4 $(EXCEPT_CLUSTER) || status=1; \
	$(RACE_TEST) -p 2 -parallel 3 $(SMALL_CLUSTERS) || status=1; \
	exit $$status

.PHONY: test-simulator
test-simulator: ## run the cluster's simulator at full length, and its mutants
	go test -run $(call tests,cluster/internal/replog,Simulation) -timeout 60m ./cluster/internal/replog

.PHONY: test-benchmarks
test-benchmarks: ## run every Go benchmark once
	$(INSTALL) redis-server -- go test -run '^$$' -bench . -benchtime 1x -timeout 10m \
	  $(sort $(dir $(addprefix ./,$(shell git grep -l '^func Benchmark' -- '*_test.go' ':!integration'))))
	cd integration && go test -run '^$$' -bench . -benchtime 1x ./bench

# The tests start whatever is called redis-server. The simulator (replog) starts none.
.PHONY: test-valkey
test-valkey: ## run the cluster's Go tests against Valkey
	mkdir -p bin/as-redis
	$(INSTALL) valkey-server -- $(SHELL) -c 'ln -sf "$$(type -P valkey-server)" bin/as-redis/redis-server; \
	  PATH="$(abspath bin/as-redis):$$PATH"; redis-server --version; \
	  go test -count=1 -parallel 8 -timeout 15m $$(go list ./cluster/... | grep -v /replog)'

.PHONY: test-seaweedfs
test-seaweedfs: ## run the archive's S3 tests against SeaweedFS
	$(INSTALL) weed -- go test -count=1 -run $(call tests,store/archive/s3,SeaweedFS\b) ./store/archive/s3 -seaweedfs

.PHONY: test-clouds
test-clouds: ## run the tests of gs:// and azblob:// against fake-gcs-server and Azurite
	$(INSTALL) node npm fake-gcs-server azurite-blob -- \
	  go test -count=1 -run $(call tests,store/archive/internal/*,FakeGCS\b Azurite\b) ./store/archive/internal/gcs ./store/archive/internal/azblob -emulator

.PHONY: fuzz
fuzz: ## fuzz every target for FUZZTIME (default 30s)
	for pkg in $$(go list ./...); do \
	  for target in $$(go test -list '^Fuzz' $$pkg | grep ^Fuzz || true); do \
	    go test -run '^$$' -fuzz "^$$target$$" -fuzztime $${FUZZTIME:-30s} $$pkg; \
	  done; \
	done
