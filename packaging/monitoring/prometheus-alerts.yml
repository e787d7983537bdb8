# Prometheus `rule_files`. The metric names require `disable_hostname = true` on the agents (docs/operate/monitoring.md).
groups:
  - name: rollcall
    rules:
      # Only the leader exports the health of services (`service_health = true`). While no server
      # does, this rule keeps the last values for 5 minutes, so that an election ends no alert.
      - record: rollcall:health_instances
        expr: >-
          max by (service, status) (consul_health_instances)
          or (
            (rollcall:health_instances unless on () consul_health_instances)
            and on () count_over_time(consul_health_instances{service="consul"}[5m])
          )
      - alert: RollcallServiceDown
        expr: sum by (service) (rollcall:health_instances{status="critical"}) * (sum by (service) (rollcall:health_instances{status=~"passing|warning"}) == bool 0) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "Instances of {{ $labels.service }} fail, and clients get no healthy one"
          runbook: docs/runbooks/bad-check.md#find-the-check
      - alert: RollcallServiceDegraded
        expr: sum by (service) (rollcall:health_instances{status=~"critical|warning"}) * (sum by (service) (rollcall:health_instances{status=~"passing|warning"}) > bool 0) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Some instances of {{ $labels.service }} fail or have a warning"
          runbook: docs/runbooks/bad-check.md#find-the-check
      - alert: RollcallNoLeader
        expr: (sum(consul_server_isLeader) or vector(0)) < 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: The cluster has no leader; writes fail
          runbook: docs/runbooks/loss-of-quorum.md
      - alert: RollcallNoFailureTolerance
        expr: min(consul_autopilot_failure_tolerance) < 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: The failure of one more server causes a loss of quorum
          runbook: docs/runbooks/servers.md#a-server-has-failed
      - alert: RollcallServerDamaged
        expr: max by (instance) (consul_server_condition{condition="damaged"}) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has damaged data, and has not repaired it yet"
          runbook: docs/runbooks/server-conditions.md#a-server-is-damaged
      - alert: RollcallServerStalled
        expr: max by (instance) (consul_server_condition{condition="stalled"}) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs, fails or is full, or its heap is full"
          runbook: docs/runbooks/server-conditions.md#a-server-is-stalled
      - alert: RollcallDiskNearlyFull
        expr: min by (instance) (consul_disk_free_bytes - 2 * consul_state_size_bytes) < 1e9
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "The disk of {{ $labels.instance }} has less free space than 1 GB plus twice the size of its data"
          runbook: docs/runbooks/server-conditions.md#a-disk-is-nearly-full
      - alert: RollcallServerBehind
        expr: max by (instance) (consul_server_condition{condition="behind"}) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not receive the writes of a leader in time"
          runbook: docs/runbooks/server-conditions.md#a-server-is-behind
      - alert: RollcallServerStateDiffers
        expr: max(consul_verify_different) > 0
        labels: { severity: page }
        annotations:
          summary: Servers have different data, and do not repair it
          runbook: docs/runbooks/different-data.md#a-server-differs
      - alert: RollcallServerStateUnverified
        expr: max(consul_verify_unknown) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: The last verification could not compare the data of a server
          runbook: docs/runbooks/different-data.md#a-server-was-not-compared
      - alert: RollcallBackupFails
        expr: max(consul_backup_failed) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: The leader cannot save or verify its backup
          runbook: docs/runbooks/failed-backups.md
      - alert: RollcallBackupTooOld
        expr: max(consul_backup_age / consul_backup_interval) > 3
        for: 15m
        labels: { severity: page }
        annotations:
          summary: The newest backup is older than three times `backup.interval`
          runbook: docs/runbooks/failed-backups.md
      - alert: RollcallAgentCertificateExpires
        expr: min by (instance) (consul_agent_tls_cert_expiry / 86400) < 14
        labels: { severity: ticket }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within 14 days"
          runbook: docs/runbooks/renew-certificates.md
      - alert: RollcallMeshRootExpires
        expr: min(consul_mesh_active_root_ca_expiry / 86400) < 30
        labels: { severity: ticket }
        annotations:
          summary: The root certificate of the service mesh expires within 30 days
          runbook: docs/runbooks/replace-mesh-ca.md#replace-the-root
      - alert: RollcallMeshIntermediateExpires
        expr: min(consul_mesh_active_signing_ca_expiry / 86400) < 4
        labels: { severity: page }
        annotations:
          summary: The certificate that signs for the service mesh expires within 4 days
          runbook: docs/runbooks/replace-mesh-ca.md#the-signing-certificate-expires
      - alert: RollcallStorageNearlyFull
        expr: max(consul_state_size_bytes / consul_state_quota_bytes) > 0.8
        labels: { severity: page }
        annotations:
          summary: The data uses more than 80 % of the storage quota; new keys fail at 90 %, sessions and registrations at 100 %
          runbook: docs/runbooks/full-cluster.md
      - alert: RollcallServiceFailsOpen
        expr: (sum by (service) (increase(consul_discovery_fail_open[5m])) or vector(0)) > 0
        labels: { severity: page }
        annotations:
          summary: "No instance of {{ $labels.service }} is healthy, so lookups return failing ones"
          runbook: docs/runbooks/bad-check.md#repair-the-check
      - alert: RollcallLimitExceeded
        expr: sum by (instance, limit) (increase(consul_limits_exceeded[15m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} refuses requests because of the limit {{ $labels.limit }}"
          runbook: docs/runbooks/failed-requests.md#a-limit-is-exceeded
      - alert: RollcallHistoryLosesData
        expr: (sum by (instance, journal) (increase(consul_history_reductions[1h])) or vector(0)) > 0
        labels: { severity: ticket }
        annotations:
          summary: "The history of {{ $labels.instance }} drops data of its journal {{ $labels.journal }} early, so some requests have no undo"
          runbook: docs/runbooks/restore.md#the-history-loses-data
      - alert: RollcallFrequentLeaderChanges
        expr: sum(increase(consul_raft_state_leader[15m])) > 3
        labels: { severity: ticket }
        annotations:
          summary: The leader has changed more than three times in 15 minutes
          runbook: docs/runbooks/slow-cluster.md#frequent-leader-changes
      - alert: RollcallSlowCommits
        expr: max(consul_raft_commitTime{quantile="0.99"}) > 1000
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Writes take more than one second
          runbook: docs/runbooks/slow-cluster.md#slow-commits
      - alert: RollcallLateHeartbeats
        expr: max(consul_raft_leader_lastContact{quantile="0.9"}) > 500
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Followers receive heartbeats too late, and may start an election
          runbook: docs/runbooks/slow-cluster.md#late-heartbeats
      - alert: RollcallEventLoopBlocked
        expr: max by (instance) (consul_runtime_loop_delay_ms) > 1000
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The event loop of {{ $labels.instance }} is blocked for more than one second at a time"
          runbook: docs/runbooks/slow-cluster.md#blocked-event-loop
      - alert: RollcallAgentsUnsynced
        expr: max by (reason) (consul_members_unsynced) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} agents cannot update the catalog ({{ $labels.reason }}), so their checks may be outdated; `rollcall members` names them"
          runbook: docs/runbooks/hidden-failures.md#the-catalog-shows-a-broken-instance-as-healthy
      - alert: RollcallIndirectMembers
        expr: max by (pool) (consul_members_indirect) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} agents get no direct answer from a live member of the {{ $labels.pool }} pool; `rollcall members` names the pairs"
          runbook: docs/runbooks/hidden-failures.md#some-requests-between-two-nodes-fail
      - alert: RollcallWrongClock
        expr: max(consul_members_wrong_clock) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The clocks of {{ $value }} servers differ from the others by more than a minute; `rollcall members` names them"
          runbook: docs/runbooks/hidden-failures.md#clock-skew
      - alert: RollcallRpcErrors
        expr: (sum by (instance) (rate(consul_client_rpc_failed[5m])) or vector(0)) > 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "RPCs from {{ $labels.instance }} to the servers fail"
          runbook: docs/runbooks/failed-requests.md#calls-to-the-servers-fail
      - alert: RollcallReplicationFails
        expr: (count by (instance) ({__name__=~"consul_leader_replication_.+_status"} == 0) or vector(0)) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} cannot copy ACLs or mesh settings from the primary datacenter, so deleted tokens may still work here"
          runbook: docs/runbooks/failed-requests.md#replication-from-the-primary-datacenter-fails
      - alert: RollcallCachedAnswers
        expr: sum by (instance) (rate(consul_agent_cache_outdated[2m])) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} answers from its cache, because no server confirms the results"
          runbook: docs/runbooks/old-answers.md
