module github.com/weftsync/weft/integration/tools

go 1.27.0

tool golang.org/x/vuln/cmd/govulncheck

require (
	github.com/coder/websocket v1.8.17
	github.com/google/licensecheck v0.3.1
	github.com/spdx/tools-golang v0.5.7
	golang.org/x/crypto/x509roots/fallback v0.0.0-20261222204925-9fdfd382df7f
	golang.org/x/tools v0.54.0
)

require (
	github.com/anchore/go-struct-converter v0.1.0 // indirect
	github.com/stretchr/testify v1.12.1 // indirect
	golang.org/x/mod v0.44.0 // indirect
	golang.org/x/sync v0.25.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	golang.org/x/telemetry v0.0.0-20261209163622-71384a4e5764 // indirect
	golang.org/x/vuln v1.9.0 // indirect
)
