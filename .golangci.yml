# Configures `make lint` for every Go module in the repository. integration/install.sh pins the version.
version: "2"
run:
  allow-serial-runners: true # wait for a run in another checkout
linters:
  enable:
    - bodyclose
    - errorlint
    - gocritic
    - misspell
    - noctx
    - nolintlint
    - revive
    - sloglint
    - unconvert
    - unparam
  settings:
    errcheck:
      # These errors are safe to ignore: closing finished sockets and bodies, and printing messages. Closing a
      # written file must still be checked.
      exclude-functions:
        - (io.ReadCloser).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (net.PacketConn).Close
        - (*net.TCPConn).Close
        - (*net.TCPListener).Close
        - (*net.UDPConn).Close
        - (*github.com/coder/websocket.Conn).CloseNow
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    revive:
      rules:
        - name: exported
          arguments: [disableChecksOnConstants] # const blocks read better without repeating each name
        - name: package-comments
        - name: context-as-argument
        - name: error-strings
    sloglint:
      # Use one log key per concept, so that one search finds every line. Add a key only if none of these fits. node
      # is the logging node, peer is another node, addr is a peer's address, from is a client's address.
      allowed-keys:
        [room, session, client, from, partition, node, peer, addr, error, reason, code, panic, stack, count, failures,
         sockets, listen, admin, url, redis, store, setting, version, copy,
         # each used by a single log line
         api, at, before, by, dropped, endpoint, epoch, folder, for, id, lag, lowered_to, max_connections, name, of, open_files,
         operation, refusing_sockets, retry_in, secret, status, text, tries, ttl, unsaved]
      key-naming-case: snake
      no-mixed-args: true
    staticcheck:
      # The golangci-lint defaults, minus two matters of taste: De Morgan's law and omitting embedded field names.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001, -QF1008]
  exclusions:
    rules:
      - path: _test\.go
        linters: [bodyclose, errcheck, noctx, sloglint, unparam]
      # Examples end with log.Fatal, as a short main does.
      - path: example_test\.go
        linters: [gocritic]
        text: exitAfterDefer
      # Tests control the size of the frames that the server sends them.
      - path: _test\.go
        linters: [staticcheck]
        text: ReadFrame is deprecated
      # Programs that live only as long as a test or benchmark.
      - path: ^(integration|internal/testutil/program|cluster/internal/clustertest)/
        linters: [noctx, unparam]
      # No caller inspects these errors, and they may be nil.
      - path: ^integration/
        linters: [errorlint]
        text: non-wrapping format verb
formatters:
  enable: [gofmt]
issues: # report all
  max-issues-per-linter: 0
  max-same-issues: 0
