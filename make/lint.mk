##@ Linters and generated files

.PHONY: lint-go
lint-go: ## run gofmt and golangci-lint (with go vet) on every Go module; see .golangci.yml
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "not formatted:"; gofmt -l $$(git ls-files '*.go'); exit 1; }
	status=0; for module in $(GO_MODULES); do \
	  (cd $$module && $(INSTALL) golangci-lint -- golangci-lint run --config $(abspath .golangci.yml) ./...) || status=1; \
	done; exit $$status

.PHONY: vulncheck
vulncheck: ## run govulncheck on every Go module (needs network access)
	cd $(TOOLS) && go build -o $(abspath bin/govulncheck) golang.org/x/vuln/cmd/govulncheck
	for module in $(GO_MODULES); do (cd $$module && $(abspath bin/govulncheck) ./...); done

.PHONY: pictures
pictures: test-deps build ## retake the manual's screenshots of the admin page and the playground (needs redis-server)
	$(INTEGRATION_TEST) -run $(call tests,integration,AdminPage\b) .
	cp integration/screenshots/admin-killed.png $(ADMIN_PAGE)/picture.png
	cp integration/screenshots/admin-390-dark.png $(ADMIN_PAGE)/phone.png
	cp integration/screenshots/playground-three.png $(PLAYGROUND)/picture.png

.PHONY: alerts
alerts: ## generate docs/examples/alerts.yaml from the chart's alerts
	cd integration && go test -count=1 -run $(call tests,integration/monitoring,ExampleAlertsAreCurrent) ./monitoring -update

.PHONY: docs
docs: ## generate docs/reference/settings.md from the setting definitions
	go run ./cmd/weft config reference > docs/reference/settings.md
