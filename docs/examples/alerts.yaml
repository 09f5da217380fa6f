# Weft's alerts for a Prometheus outside Kubernetes. List this file under rule_files, and scrape the nodes in a job named "weft".
# "make alerts" generates it from helm/weft/files/alerts.yaml.
groups:
  - name: weft
    rules:
      - alert: WeftDown
        expr: max by (job) (absent(up{ job="weft" })) or max by (job) (up{ job="weft" }) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'No Weft node is responding.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftdown'
      - alert: WeftNodeDown
        expr: min by (job, instance) (up{ job="weft" }) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A Weft node is not responding.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftnodedown'
      - alert: WeftLeaseLost
        expr: max by (job, instance) (weft_cluster_lease_valid{ job="weft" }) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'A Weft node cannot reach Redis, so it acknowledges nothing.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftleaselost'
      - alert: WeftRedisFull
        expr: max by (job) (weft_cluster_redis_full{ job="weft" }) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Redis is full: edits wait in the Weft nodes and in the clients.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftredisfull'
      - alert: WeftPartitionsUnowned
        expr: sum by (job) (weft_cluster_owned_partitions{ job="weft" }) < 271
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Some of the 271 partitions have no owner: their rooms are stalled.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftpartitionsunowned'
      - alert: WeftPartitionsStopped
        expr: sum by (job) (weft_cluster_stopped_partitions{ job="weft" }) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Redis holds data that no Weft node can read: some rooms are stalled.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftpartitionsstopped'
      - alert: WeftRoomDamaged
        expr: max by (job) (weft_cluster_damaged_rooms{ job="weft" }) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'A room is damaged in Redis, and stays closed until it is restored or erased. weft doctor names it.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftroomdamaged'
      - alert: WeftRoomsUnsaved
        expr: max by (job, instance) (weft_rooms_unsaved{ job="weft" }) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Some rooms cannot be saved: /readyz on the node lists them.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftroomsunsaved'
      - alert: WeftCheckpointsLate
        expr: max by (job, instance) (weft_checkpoint_age_seconds{ job="weft" }) > 7200
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'An edit was acknowledged two hours ago, and its room has not been saved since.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftcheckpointslate'
      - alert: WeftArchiveBehind
        expr: max by (job, instance) (weft_archive_lag_seconds{ job="weft" }) > 300
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Changes have not reached the archive for five minutes, and rooms that are only there may not open.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftarchivebehind'
      - alert: WeftArchiveWentBack
        expr: time() - max by (job) (weft_archive_last_rollback_timestamp_seconds{ job="weft" } != 0) < 86400
        labels:
          severity: warning
        annotations:
          summary: 'The archive went back in time. Clients resend the edits that they have; repeat the erasures, deletions and bans made since.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftarchivewentback'
      - alert: WeftHistoryMismatch
        expr: sum by (job, instance) (increase(weft_history_mismatches_total{ job="weft" }[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'The recorded changes of a room do not add up to its next snapshot, so some earlier moments may be wrong.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#wefthistorymismatch'
      - alert: WeftOverloaded
        # A node at its limit goes in and out of overload, so the share of time counts.
        expr: max by (job, instance, cause) (avg_over_time(weft_overloaded{ job="weft" }[3m])) > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A Weft node is overloaded (cause: {{ $labels.cause }}). Cursors move less often, and new clients may be refused.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftoverloaded'
      - alert: WeftMemoryFull
        # Refused clients try again only now and then, so the share of time counts.
        expr: max by (job, instance) (avg_over_time(weft_memory_full{ job="weft" }[3m])) > 0.25
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: 'A Weft node has no memory left for more rooms, so their clients are refused.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftmemoryfull'
      - alert: WeftAcksSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(weft_ack_seconds_bucket{ job="weft" }[5m]))) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The p99 ack latency is above one second.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftacksslow'
      - alert: WeftWALSlow
        expr: max by (job, instance) (avg_over_time(weft_wal_lag_seconds{ job="weft" }[3m])) > 0.5
        for: 4m
        labels:
          severity: warning
        annotations:
          summary: 'The write-ahead log is slow, so edits wait or a power cut would lose more of them.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftwalslow'
      - alert: WeftWALFailing
        expr: sum by (job, instance) (increase(weft_wal_failures_total{ job="weft" }[3m])) > 0
        for: 4m
        labels:
          severity: critical
        annotations:
          summary: 'Edits wait, because the disk is full or the write-ahead log cannot be written.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftwalfailing'
      - alert: WeftClientsRefused
        expr: sum by (job, reason) (rate(weft_upgrades_refused_total{reason=~"overloaded|authorizer_down", job="weft" }[5m])) > 0.1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Clients are being refused for a server-side reason: see the label.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftclientsrefused'
      - alert: WeftReconnects
        expr: |-
          sum by (job) (rate(weft_connections_accepted_total{ job="weft" }[5m])) > 1
            and sum by (job) (rate(weft_connections_accepted_total{ job="weft" }[5m]))
              > 5 * sum by (job) (rate(weft_connections_accepted_total{ job="weft" }[5m] offset 1h))
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Clients connect more than five times as often as an hour ago: something may keep closing their sockets.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftreconnects'
      - alert: WeftPeerUnreachable
        expr: max by (job, instance) (weft_cluster_peers_unreachable{ job="weft" }) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A Weft node cannot reach port 7947 on a peer: if that peer dies, its rooms stall until its lease expires.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftpeerunreachable'
      - alert: WeftRulesBroken
        expr: sum by (job, rule) (increase(weft_rule_violations_total{rule!~"oldestBuild|role|lock|identity|author", job="weft" }[10m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Clients or backends keep writing what breaks a rule, so edits may be left out: see the label.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftrulesbroken'
      - alert: WeftRoomBroken
        expr: sum by (job, instance) (increase(weft_room_panics_total{ job="weft" }[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'A message crashed the room engine and its sender was disconnected. Please report this bug.'
          runbook_url: 'https://github.com/weftsync/weft/blob/main/docs/alerts.md#weftroombroken'
