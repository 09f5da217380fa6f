# Few, and each is something to act on: docs/alerts.md says how. The metrics are those of `/metrics`; ours is what
# their series have in common. After a change, run `make alerts`.
- alert: WeftDown
  expr: max by (namespace) (absent(up{ {{ .ours }} })) or max by (namespace) (up{ {{ .ours }} }) == 0
  for: 2m
  labels:
    severity: critical
  annotations:
    summary: 'No Weft node is responding.'
    runbook_url: '{{ .runbook }}#weftdown'
- alert: WeftNodeDown
  expr: min by (namespace, pod) (up{ {{ .ours }} }) == 0
  for: 5m
  labels:
    severity: warning
  annotations:
    summary: 'A Weft node is not responding.'
    runbook_url: '{{ .runbook }}#weftnodedown'
- alert: WeftLeaseLost
  expr: max by (namespace, pod) (weft_cluster_lease_valid{ {{ .ours }} }) == 0
  for: 1m
  labels:
    severity: critical
  annotations:
    summary: 'A Weft node cannot reach Redis, so it acknowledges nothing.'
    runbook_url: '{{ .runbook }}#weftleaselost'
- alert: WeftRedisFull
  expr: max by (namespace) (weft_cluster_redis_full{ {{ .ours }} }) > 0
  for: 2m
  labels:
    severity: critical
  annotations:
    summary: 'Redis is full: edits wait in the Weft nodes and in the clients.'
    runbook_url: '{{ .runbook }}#weftredisfull'
- alert: WeftPartitionsUnowned
  expr: sum by (namespace) (weft_cluster_owned_partitions{ {{ .ours }} }) < 271
  for: 2m
  labels:
    severity: critical
  annotations:
    summary: 'Some of the 271 partitions have no owner: their rooms are stalled.'
    runbook_url: '{{ .runbook }}#weftpartitionsunowned'
- alert: WeftPartitionsStopped
  expr: sum by (namespace) (weft_cluster_stopped_partitions{ {{ .ours }} }) > 0
  for: 1m
  labels:
    severity: critical
  annotations:
    summary: 'Redis holds data that no Weft node can read: some rooms are stalled.'
    runbook_url: '{{ .runbook }}#weftpartitionsstopped'
- alert: WeftRoomDamaged
  expr: max by (namespace) (weft_cluster_damaged_rooms{ {{ .ours }} }) > 0
  for: 1m
  labels:
    severity: critical
  annotations:
    summary: 'A room is damaged in Redis, and stays closed until it is restored or erased. weft doctor names it.'
    runbook_url: '{{ .runbook }}#weftroomdamaged'
- alert: WeftRoomsUnsaved
  expr: max by (namespace, pod) (weft_rooms_unsaved{ {{ .ours }} }) > 0
  for: 5m
  labels:
    severity: critical
  annotations:
    summary: 'Some rooms cannot be saved: /readyz on the node lists them.'
    runbook_url: '{{ .runbook }}#weftroomsunsaved'
- alert: WeftCheckpointsLate
  expr: max by (namespace, pod) (weft_checkpoint_age_seconds{ {{ .ours }} }) > 7200
  for: 10m
  labels:
    severity: warning
  annotations:
    summary: 'An edit was acknowledged two hours ago, and its room has not been saved since.'
    runbook_url: '{{ .runbook }}#weftcheckpointslate'
- alert: WeftArchiveBehind
  expr: max by (namespace, pod) (weft_archive_lag_seconds{ {{ .ours }} }) > 300
  for: 2m
  labels:
    severity: critical
  annotations:
    summary: 'Changes have not reached the archive for five minutes, and rooms that are only there may not open.'
    runbook_url: '{{ .runbook }}#weftarchivebehind'
- alert: WeftArchiveWentBack
  expr: time() - max by (namespace) (weft_archive_last_rollback_timestamp_seconds{ {{ .ours }} } != 0) < 86400
  labels:
    severity: warning
  annotations:
    summary: 'The archive went back in time. Clients resend the edits that they have; repeat the erasures, deletions and bans made since.'
    runbook_url: '{{ .runbook }}#weftarchivewentback'
- alert: WeftHistoryMismatch
  expr: sum by (namespace, pod) (increase(weft_history_mismatches_total{ {{ .ours }} }[1h])) > 0
  labels:
    severity: warning
  annotations:
    summary: 'The recorded changes of a room do not add up to its next snapshot, so some earlier moments may be wrong.'
    runbook_url: '{{ .runbook }}#wefthistorymismatch'
- alert: WeftOverloaded
  # A node at its limit goes in and out of overload, so the share of time counts.
  expr: max by (namespace, pod, cause) (avg_over_time(weft_overloaded{ {{ .ours }} }[3m])) > 0.25
  for: 5m
  labels:
    severity: warning
  annotations:
    summary: 'A Weft node is overloaded (cause: {{ "{{ $labels.cause }}" }}). Cursors move less often, and new clients may be refused.'
    runbook_url: '{{ .runbook }}#weftoverloaded'
- alert: WeftMemoryFull
  # Refused clients try again only now and then, so the share of time counts.
  expr: max by (namespace, pod) (avg_over_time(weft_memory_full{ {{ .ours }} }[3m])) > 0.25
  for: 3m
  labels:
    severity: critical
  annotations:
    summary: 'A Weft node has no memory left for more rooms, so their clients are refused.'
    runbook_url: '{{ .runbook }}#weftmemoryfull'
- alert: WeftAcksSlow
  expr: histogram_quantile(0.99, sum by (namespace, le) (rate(weft_ack_seconds_bucket{ {{ .ours }} }[5m]))) > 1
  for: 5m
  labels:
    severity: warning
  annotations:
    summary: 'The p99 ack latency is above one second.'
    runbook_url: '{{ .runbook }}#weftacksslow'
- alert: WeftWALSlow
  expr: max by (namespace, pod) (avg_over_time(weft_wal_lag_seconds{ {{ .ours }} }[3m])) > 0.5
  for: 4m
  labels:
    severity: warning
  annotations:
    summary: 'The write-ahead log is slow, so edits wait or a power cut would lose more of them.'
    runbook_url: '{{ .runbook }}#weftwalslow'
- alert: WeftWALFailing
  expr: sum by (namespace, pod) (increase(weft_wal_failures_total{ {{ .ours }} }[3m])) > 0
  for: 4m
  labels:
    severity: critical
  annotations:
    summary: 'Edits wait, because the disk is full or the write-ahead log cannot be written.'
    runbook_url: '{{ .runbook }}#weftwalfailing'
- alert: WeftClientsRefused
  expr: sum by (namespace, reason) (rate(weft_upgrades_refused_total{reason=~"overloaded|authorizer_down", {{ .ours }} }[5m])) > 0.1
  for: 5m
  labels:
    severity: critical
  annotations:
    summary: 'Clients are being refused for a server-side reason: see the label.'
    runbook_url: '{{ .runbook }}#weftclientsrefused'
- alert: WeftReconnects
  expr: |-
    sum by (namespace) (rate(weft_connections_accepted_total{ {{ .ours }} }[5m])) > 1
      and sum by (namespace) (rate(weft_connections_accepted_total{ {{ .ours }} }[5m]))
        > 5 * sum by (namespace) (rate(weft_connections_accepted_total{ {{ .ours }} }[5m] offset 1h))
  for: 10m
  labels:
    severity: warning
  annotations:
    summary: 'Clients connect more than five times as often as an hour ago: something may keep closing their sockets.'
    runbook_url: '{{ .runbook }}#weftreconnects'
- alert: WeftPeerUnreachable
  expr: max by (namespace, pod) (weft_cluster_peers_unreachable{ {{ .ours }} }) > 0
  for: 5m
  labels:
    severity: warning
  annotations:
    summary: 'A Weft node cannot reach port 7947 on a peer: if that peer dies, its rooms stall until its lease expires.'
    runbook_url: '{{ .runbook }}#weftpeerunreachable'
- alert: WeftRulesBroken
  expr: sum by (namespace, rule) (increase(weft_rule_violations_total{rule!~"oldestBuild|role|lock|identity|author", {{ .ours }} }[10m])) > 0
  for: 15m
  labels:
    severity: warning
  annotations:
    summary: 'Clients or backends keep writing what breaks a rule, so edits may be left out: see the label.'
    runbook_url: '{{ .runbook }}#weftrulesbroken'
- alert: WeftRoomBroken
  expr: sum by (namespace, pod) (increase(weft_room_panics_total{ {{ .ours }} }[15m])) > 0
  labels:
    severity: warning
  annotations:
    summary: 'A message crashed the room engine and its sender was disconnected. Please report this bug.'
    runbook_url: '{{ .runbook }}#weftroombroken'
