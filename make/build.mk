##@ Building and running

.PHONY: example-app
example-app: $(APP_EXAMPLE)/page/node_modules/.package-lock.json $(NPM_LIBRARY) ## run the Go app that embeds Weft on http://localhost:3000 (needs DATABASE_URL)
	cd $(APP_EXAMPLE)/page && npm run --silent build
	cd $(APP_EXAMPLE) && go build -o app && exec ./app

# Go compiles in silence, so a recipe counts the packages that -v names. Downloads and errors have spaces, and pass through.
SAY_COMPILING = echo 'Compiling $@. Only the first build for a platform is long: several minutes on a slow machine.'
SHOW_PROGRESS = 2>&1 | { count=0; while IFS= read -r line; do \
  if [[ $$line == *[[:space:]]* ]]; then echo "$$line" >&2; \
  elif (( ++count % 25 == 0 )); then echo "  $$count packages so far, now $$line"; fi; done; }

$(BIN): $(BINARY_NEEDS)
	@$(SAY_COMPILING)
	@$(GO_BUILD) -v -o $@ ./cmd/weft $(SHOW_PROGRESS)

$(OUT)/linux-%/weft: $(BINARY_NEEDS)
	@$(SAY_COMPILING)
	@GOOS=linux GOARCH=$* $(GO_BUILD) -v -o $@ ./cmd/weft $(SHOW_PROGRESS)

$(OUT)/darwin-%/weft: $(BINARY_NEEDS)
	@$(SAY_COMPILING)
	@GOOS=darwin GOARCH=$* $(GO_BUILD) -v -o $@ ./cmd/weft $(SHOW_PROGRESS)

$(OUT)/windows-%/weft.exe: $(BINARY_NEEDS)
	@$(SAY_COMPILING)
	@GOOS=windows GOARCH=$* $(GO_BUILD) -v -o $@ ./cmd/weft $(SHOW_PROGRESS)

$(OUT)/cluster: ALWAYS
	@go build -C integration -buildvcs=false -o '$(abspath $@)' ./cluster

# The library's API is generated from the program's OpenAPI description.
$(NPM_LIBRARY): $(BIN) $(NPM_SOURCE)/node_modules/.package-lock.json $(filter-out %/generated.ts,$(wildcard $(NPM_SOURCE)/src/* $(NPM_SOURCE)/src/*/* $(NPM_SOURCE)/src/*/*/* $(NPM_SOURCE)/scripts/*))
	@echo 'Building the library of the npm package.'
	cd $(NPM_SOURCE) && rm -rf dist && WEFT_BIN='$(abspath $(BIN))' npm run --silent build && chmod +x dist/cli.js

# Rewritten only when the version changes, which rebuilds everything that embeds it.
$(OUT)/version: ALWAYS
	@mkdir -p $(@D)
	@echo '$(VERSION) $(COMMIT)' | cmp -s - $@ || echo '$(VERSION) $(COMMIT)' > $@
.PHONY: ALWAYS

.PHONY: playground
playground: $(PLAYGROUND)/dist/index.html ## build the playground (Node, npm)

$(PLAYGROUND)/dist/index.html: $(WEB_FILES)
	$(INSTALL) --check node npm
	@echo 'Installing the npm packages of the playground, and building it. Later runs skip this step.'
	cd $(PLAYGROUND) && $(NPM_CI) && npm run --silent build
	@touch $@

.PHONY: npm-packages
npm-packages: $(NPM_PACKAGES) $(NPM_LIBRARY)

%/node_modules/.package-lock.json: %/package-lock.json
	cd $* && $(NPM_CI)

.PHONY: compose
compose: image .env ## start compose.yaml: two nodes, a load balancer, Redis and Postgres (needs Docker Compose, openssl)
	$$(docker compose version >/dev/null 2>&1 && echo docker compose || echo docker-compose) up --wait
	@echo 'Weft runs. The secrets are in .env, and docs/cluster.md says what to try.'

# The secrets of compose.yaml. An existing file is kept, because the volumes know its passwords.
.env:
	@umask 077; key=weft_$$(openssl rand -hex 32); { \
	  echo "WEFT_API_KEY=$$key"; \
	  echo "API_KEY_SHA256=$$(printf %s $$key | openssl dgst -sha256 -r | cut -c -64)"; \
	  echo "GOSSIP_KEY=$$(openssl rand -base64 32)"; \
	  for name in WEFT_AUTH_JWT_SECRET REDIS_PASSWORD POSTGRES_PASSWORD; do echo "$$name=$$(openssl rand -hex 32)"; done; \
	} > $@

bin/ca-certificates.crt: $(TOOLS)/cacerts/main.go $(TOOLS)/go.sum
	mkdir -p $(@D)
	cd $(TOOLS) && go run ./cacerts > $(abspath $@).new
	mv $@.new $@
