##@ Benchmarks

BENCH_SCALE = go run ./bench scale --weft $(abspath $(BIN))

.PHONY: bench
bench: build test-deps ## benchmark Weft against the published server (BENCH='--rounds 1' for options); without options, also bench-boards
	cd integration && go run ./bench node --weft $(abspath $(BIN)) $(BENCH)
	$(if $(BENCH),,$(MAKE) bench-boards)

.PHONY: bench-boards
bench-boards: build ## measure one node's storage with boards of ordinary size (BENCH='--help' for options)
	cd integration && go run ./bench boards --weft $(abspath $(BIN)) $(BENCH)

.PHONY: size
size: build ## measure the memory of sockets, rooms and edits: the part of bench-scale for sizing (2 min)
	cd integration && $(INSTALL) redis-server -- $(BENCH_SCALE) --only size --rounds 1 $(BENCH)

.PHONY: bench-cluster
bench-cluster: build ## measure a cluster's acks, and a node that hangs: two parts of bench-scale (BENCH='--rounds 1' for options)
	cd integration && $(INSTALL) redis-server postgres -- $(BENCH_SCALE) --only routing,hang $(BENCH)

.PHONY: bench-scale
bench-scale: build $(NODE_TESTS)/node_modules/.package-lock.json ## find the users that a core and 1 to 4 nodes hold, and play failures (two hours; BENCH='--only core --rounds 1' takes ten minutes and needs no cgroups)
	cd integration && $(INSTALL) redis-server postgres -- $(BENCH_SCALE) --chart $(abspath $(OUT))/scale.svg $(BENCH)

.PHONY: bench-archive
bench-archive: build ## benchmark a cluster with and without an archive (BENCH='--help' for options)
	cd integration && go run ./bench archive --weft $(abspath $(BIN)) $(BENCH)

.PHONY: bench-bulk
bench-bulk: build ## measure an import and a migration of ten times Redis's memory, and the edits in another room
	cd integration && $(INSTALL) redis-server -- go run ./bench bulk --weft $(abspath $(BIN)) $(BENCH)

.PHONY: bench-files
bench-files: build ## measure fifty uploads of 10 MB at once, and the edits in other rooms (BENCH='--help' for options)
	cd integration && go run ./bench files --weft $(abspath $(BIN)) $(BENCH)

.PHONY: bench-history
bench-history: ## measure the size of history and the time to read it (needs only Go)
	cd integration && go run ./bench history $(BENCH)
