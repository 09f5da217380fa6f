##@ Tests of the binary, with clients and browsers

.PHONY: test-client
test-client: build $(NODE_TESTS)/node_modules/.package-lock.json ## test the binary against the published client and server
	$(INTEGRATION_TEST) -parallel $(AT_ONCE) -skip $(WITH_REDIS)'|'$(WITH_TOOLS)'|'$(ORDINARY)'|'$(ATTACKS) $$(go list ./... | grep -vE '/(balancers|helmupgrade|monitoring)$$')

.PHONY: test-cluster
test-cluster: build $(NODE_TESTS)/node_modules/.package-lock.json $(JUDGE)/node_modules/.package-lock.json ## test clusters of real processes (needs redis-server)
	$(INTEGRATION_TEST) -parallel $(AT_ONCE) -run $(WITH_REDIS) .
	cd $(JUDGE) && WEFT_BIN='$(abspath $(BIN))' npm run --silent test:failover

.PHONY: test-npm
test-npm: $(EDITOR_TEST)/node_modules/.package-lock.json ## install the npm package in an empty folder, follow docs/start.md, and test the package there
	$(MAKE) npm DIST=$(OUT)/test-npm/dist NPM_PLATFORMS=
	cd $(NPM_SOURCE) && WEFT_BIN='$(abspath $(BIN))' TARBALLS='$(abspath $(OUT))/test-npm/dist' $(INSTALL) redis-server -- \
	  $(NODE_TEST) --test-concurrency 1 $(patsubst %,test/%.test.ts,package board describe tools migrate mcp)
	cd $(EDITOR_TEST) && npm run --silent build:start && WEFT='$(abspath $(OUT))/test-npm' $(INSTALL) chromium -- \
	  $(SHELL) -c 'CHROMIUM=$$(type -P "$${CHROMIUM:-chromium}" chromium-browser google-chrome | head -1) exec $(NODE_TEST) dist/start.test.js'

WINE = '$(CURDIR)/integration/wine.sh' '$(abspath $(OUT))/wine'

.PHONY: test-windows
test-windows: $(call program,windows-amd64) $(NPM_LIBRARY) ## run one node of the Windows program under Wine (not part of CI)
	$(INSTALL) wine gcc
	cd $(NPM_SOURCE) && WEFT_EXE='$(abspath $<)' $(WINE) $(NODE_TEST) test/wine.test.ts

.PHONY: test-browser
test-browser: test-deps build ## test the pages in Chromium, the generated schemas and the manual's tour
	$(INTEGRATION_TEST) -run $(WITH_TOOLS) .

.PHONY: test-ordinary
test-ordinary: npm-packages build ## let real editors type, drag and undo on a cluster (ORDINARY_SEED=N ORDINARY_SEQUENCES=20 for others)
	$(INSTALL) chromium firefox-esr WebKitWebDriver Xvfb redis-server postgres versitygw
	$(INTEGRATION_TEST) -run $(ORDINARY)$(if $(ORDINARY_SEED),/$(or $(ORDINARY_PLAY),careless) -v -timeout 3h) .

.PHONY: test-monitoring
test-monitoring: build ## test the chart's dashboard and alerts in Prometheus
	$(INSTALL) redis-server prometheus
	$(INTEGRATION_TEST) ./monitoring

.PHONY: test-balancers
test-balancers: build ## run the configurations of docs/examples/balancers through restarts, faults, new addresses and uploads
	cd integration && WEFT_BIN=$(abspath $(BIN)) $(INSTALL) caddy haproxy ip nginx postgres redis-server traefik -- go test -count=1 -parallel 4 ./balancers

.PHONY: test-judge
test-judge: $(JUDGE)/node_modules/.package-lock.json ## play the judge's fixed stories on a simulated node
	cd $(JUDGE) && npm run --silent test

.PHONY: test-module
test-module: $(NPM_SOURCE)/node_modules/.package-lock.json ## run the browser module's unit tests, as `npm test` does (MERGE_SEEDS=N for a longer run)
	cd $(NPM_SOURCE) && npm test --silent

.PHONY: test-judge-long
test-judge-long: build $(JUDGE)/node_modules/.package-lock.json ## play the judge's fixed stories on real processes, in every mode
	$(INSTALL) redis-server
	cd $(JUDGE) && WEFT_BIN='$(abspath $(BIN))' npm run --silent test:long

.PHONY: test-platform
test-platform: build ## run the settings of docs/deploy.md through overlapping deploys, kills, power cuts and a memory limit (needs root)
	$(INSTALL) postgres pgbouncer strace redis-server
	$(INTEGRATION_TEST) -tags $(TAGS),platform -skip $(REQUESTS) ./platform
	$(INTEGRATION_TEST) -tags $(TAGS),platform -run $(call tests,integration,PostgresOfReleases) .

.PHONY: test-requests
test-requests: build ## send every API operation its largest input, in a cgroup if run as root (needs redis-server)
	$(INSTALL) redis-server
	$(INTEGRATION_TEST) -tags $(TAGS),platform -run $(REQUESTS) ./platform

.PHONY: test-embedding
test-embedding: ## test Weft behind chi, gin and echo, and the Go example through failures of Postgres and a kill
	cd integration/embedding && $(INSTALL) redis-server postgres -- go test -count=1 .

.PHONY: test-attacks
test-attacks: build ## run the resource attacks briefly, and report their times in bin/attack-report.md
	$(INSTALL) redis-server
	$(INTEGRATION_TEST) -run $(ATTACKS) .

.PHONY: judge
judge: $(if $(JUDGE_MODE)$(JUDGE_STORY),build) $(JUDGE)/node_modules/.package-lock.json ## play 1800 stories from fresh seeds; integration/judge/README.md has the options
	cd $(JUDGE) && WEFT_BIN=$${WEFT_BIN:-$(abspath $(BIN))} npm run --silent fresh

.PHONY: typists
typists: $(if $(TYPISTS_MODE),build) $(JUDGE)/node_modules/.package-lock.json ## check that no typed word is lost or doubled, in 500 fresh stories
	cd $(JUDGE) && WEFT_BIN='$(abspath $(BIN))' TYPISTS_SEED=$${TYPISTS_SEED:-fresh} npm run --silent typists -- $(or $(TYPISTS_MODE),single) 500

.PHONY: attacks
attacks: build ## run the resource attacks at full size with exact time bounds (needs redis-server, a quiet machine); see bin/attack-report.md
	export WEFT_ATTACKS=strict; $(INTEGRATION_TEST) -v -run $(ATTACKS) .
