name: ci

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 4 * * 1' # a vulnerability may become known without a commit

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # As root on a Debian, where .ci/run installs what it needs; privileged, to run a Docker daemon.
    container:
      image: golang:1.26-trixie
      options: --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the version is the last tag's, and a fault test builds the last release
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/go-build
            ~/.cache/golangci-lint
            /go/pkg/mod
          key: go-${{ hashFiles('**/go.sum') }}-${{ github.run_id }}
          restore-keys: |
            go-${{ hashFiles('**/go.sum') }}-
            go-
      - run: .ci/run
        env:
          CI: 'true'

  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          check-latest: true
          cache-dependency-path: '**/go.sum'
      - run: make vulncheck
