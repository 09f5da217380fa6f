##@ Releases

.PHONY: test-macos
test-macos: ## check that every module and its tests compile for macOS
	cd $(TOOLS) && go test -count=1 -timeout 60m -run $(MACOS) .

.PHONY: test-reproducible
test-reproducible: playground $(PLAYGROUND)/node_modules/.package-lock.json ## check that a release is correct and reproducible
	cd $(TOOLS) && go test -count=1 -timeout 60m -skip $(MACOS)'|'$(GO_INSTALL) ./...

.PHONY: test-install
test-install: playground $(PLAYGROUND)/node_modules/.package-lock.json ## check that go install and embedding work
	cd $(TOOLS) && go test -count=1 -timeout 20m -run $(GO_INSTALL) .

.PHONY: version
version: ## print the version of this checkout
	@echo '$(VERSION)'

.PHONY: release
release: $(OUT)/linux-amd64/weft $(OUT)/linux-arm64/weft $(foreach p,$(PLATFORMS),$(call program,$p) $(NPM_LIBRARY)) ## write static binaries, npm tarballs, checksums and an SBOM to dist/
	rm -rf '$(DIST)'
	mkdir -p '$(DIST)'
	for arch in amd64 arm64; do cp $(OUT)/linux-$$arch/weft '$(DIST)/weft-$(VERSION)-linux-'$$arch; done
	cd $(TOOLS) && go run ./sbom -version '$(VERSION)' -created '$(SOURCE_DATE_EPOCH)' \
	  -out '$(abspath $(DIST))/weft-$(VERSION).spdx.json' '$(abspath $(DIST))'/weft-*
	$(if $(PLATFORMS),$(call npm_pack,split) $(foreach p,$(PLATFORMS),'$p=$(abspath $(call program,$p))'))
	cd '$(DIST)' && sha256sum weft* > SHA256SUMS
	@cat '$(DIST)/SHA256SUMS'
