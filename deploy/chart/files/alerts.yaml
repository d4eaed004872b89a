# Prometheus rules for one cluster, whose nodes are the job "kvarter". The manual is node/docs/guide/monitoring.md.
# The chart replaces that job and the age of backups. `max_over_time(…[1m])` keeps an alert firing while a leader changes.
groups:
- name: kvarter
  rules:
  - alert: KvarterSilent
    expr: absent(kvarter_shard_has_leader{job="kvarter"})
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: No node reports metrics
      description: >-
        Start the nodes. If `kvarter cluster status` answers, check the targets in Prometheus, the name of the job, and
        `admin.listen` or the chart's `allowed.monitoring`.
  - alert: KvarterNoLeader
    expr: max by (namespace, job, shard) (kvarter_shard_has_leader{job="kvarter"}) == 0
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: Shard {{ $labels.shard }} has no leader, and accepts no readings or commands
      description: >-
        Start or reconnect the nodes that `kvarter cluster status` names. It also says what to do if most of their disks are lost.
  - alert: KvarterNodeAway
    expr: >-
      min by (namespace, job, peer) (kvarter_peer_reachable{job="kvarter"}) == 0
      unless max by (namespace, job, peer) (kvarter_peer_link_broken{job="kvarter"}) == 1
      unless max by (namespace, job, peer) (kvarter_peer_reverted{job="kvarter"}) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Node {{ $labels.peer }} is unreachable
      description: >-
        Start or reconnect it, since a further failure may stop shards. If its disk is lost, run `kvarter cluster node lost NAME`.
  - alert: KvarterNodeReverted
    expr: max by (namespace, job, peer) (kvarter_peer_reverted{job="kvarter"}) == 1
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: The disk of node {{ $labels.peer }} has gone back in time
      description: >-
        It neither votes nor counts, so stop no other node. `kvarter cluster status` names the next step.
  - alert: KvarterLinkBroken
    expr: max by (namespace, job, pod, instance, peer) (kvarter_peer_link_broken{job="kvarter"}) == 1
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} cannot call {{ $labels.peer }}, although both run'
      description: >-
        Check firewalls, routes and names in that direction. `kvarter cluster status` has the address and the error.
  - alert: KvarterLinkSlow
    expr: max by (namespace, job, pod, instance, peer) (kvarter_peer_link_slow{job="kvarter"}) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The round trip from {{ $labels.instance }} to {{ $labels.peer }} is too long for stable leaders
      description: >-
        Repair the network, or raise the election timeouts to the values that `kvarter doctor` names.
  - alert: KvarterNodeUnmonitored
    expr: >-
      count by (namespace, job) (kvarter_node_ready{job="kvarter"})
      < 1 + max by (namespace, job) (sum by (namespace, job, instance) (kvarter_peer_reachable{job="kvarter"}))
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: More nodes run than report metrics
      description: >-
        Compare the targets in Prometheus with `kvarter cluster status`, and add or repair the missing one.
  - alert: KvarterMajorityConcentrated
    expr: max by (namespace, job, domain) (kvarter_shard_concentrated{job="kvarter"}) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: One {{ $labels.domain }} holds the majority of a shard
      description: >-
        Its loss would stop the shard. `kvarter doctor` names it. Spread the nodes over at least three machines and zones.
  - alert: KvarterReplicaLags
    expr: >-
      max by (namespace, job, pod, instance, shard)
      (kvarter_shard_lag_seconds{job="kvarter"} > 0 or kvarter_shard_staleness_seconds{job="kvarter"} > 60)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A replica of shard {{ $labels.shard }} is {{ $value | humanizeDuration }} behind, on {{ $labels.instance }}
      description: >-
        It cannot take over from the leader. `kvarter cluster status` names broken links; otherwise check the node's log, disk and CPU.
  - alert: KvarterSlowDisk
    expr: >-
      histogram_quantile(0.99,
      sum by (namespace, job, pod, instance, le) (rate(kvarter_log_sync_duration_seconds_bucket{job="kvarter"}[5m]))) > 0.1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a sync
      description: >-
        Give the node a faster disk, or find what else uses it. Until then, `kvarter cluster drain NODE` moves its leaderships.
  - alert: KvarterDiskFull
    expr: >-
      kvarter_disk_full{job="kvarter"} == 1
      or (predict_linear(kvarter_disk_free_bytes{job="kvarter"}[6h], 86400) < 0 and kvarter_disk_free_bytes{job="kvarter"} offset 1h)
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: The disk of {{ $labels.instance }} is full, or will be within a day
      description: >-
        A node with a full disk accepts no new data. Enlarge the disk, or delete what else fills it.
  - alert: KvarterMemoryShort
    expr: process_memory_usage_bytes{job="kvarter"} / process_memory_limit_bytes{job="kvarter"} > 0.8
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory'
      description: >-
        From 85 %, it registers no devices and no records. Give it more memory, or add nodes.
  - alert: KvarterOverloaded
    expr: sum by (namespace, job, pod, instance) (rate(kvarter_requests_refused_total{job="kvarter"}[5m])) > 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} refuses {{ $value | humanize }} requests per second'
      description: >-
        Requests of low criticality are refused first. Give the nodes more CPU, or add nodes.
  - alert: KvarterCertificateEnds
    expr: (kvarter_certificate_end_seconds{job="kvarter"} > 0) - time() < 14 * 86400
    labels: {severity: critical}
    annotations:
      summary: The certificate of {{ $labels.instance }} {{ if lt $value 0.0 }}has expired{{ else }}expires in {{ $value | humanizeDuration }}{{ end }}
      description: >-
        Renew it with `kvarter certs`. In Kubernetes, check `kubectl get cronjob,job` or cert-manager's Certificates.
  - alert: KvarterClockOff
    expr: abs(kvarter_clock_offset_seconds{job="kvarter"}) > 0.5
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}
      description: >-
        Synchronise that clock. `kvarter cluster time` compares all of them.
  - alert: KvarterTimeUncertain
    expr: >-
      min by (namespace, job) (kvarter_clock_trusted{job="kvarter"}) == 0
      or max by (namespace, job) (abs(kvarter_clock_time_seconds{job="kvarter"} - timestamp(kvarter_clock_time_seconds{job="kvarter"}))) > 30
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: The cluster time may be wrong, and schedules follow it
      description: >-
        Run `kvarter cluster time` on a machine whose clock you trust, and correct the wrong clocks. Also check that of Prometheus.
  - alert: KvarterClusterAlarm
    expr: >-
      max by (namespace, job, rule) (max_over_time(kvarter_alarms_active{job="kvarter", rule=~"backup_damaged|backup_unverified|cluster|part_certificate|portal_store|publisher_gap|restore_waits|shard_unchecked|.*_nearly_full|overflow|conditions_omitted"}[1m])) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The cluster has an alarm with the rule {{ $labels.rule }}
      description: >-
        `kvarter alarm list` has the cause and the remedy.
  - alert: KvarterBackupFails
    expr: >-
      max by (namespace, job) (kvarter_backup_failed{job="kvarter"} + kvarter_backup_partial{job="kvarter"}) > 0
      or max by (namespace, job) (kvarter_backup_undeleted{job="kvarter"}) > 0
    for: 20m
    labels: {severity: warning}
    annotations:
      summary: The last backup has failed, is partial, or cannot delete old backups
      description: >-
        `kvarter doctor` says which. The log of the edge or of the backup job has the cause.
  - alert: KvarterMetricsMerged
    expr: >-
      count by (namespace, job) (kvarter_parts{job="kvarter", part="_OTHER"} or kvarter_services{job="kvarter", service="_OTHER"}
      or kvarter_alarms_active{job="kvarter", rule="_OTHER"} or {job="kvarter", otel_metric_overflow="true"})
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A metric has too many series, so some are merged
      description: >-
        Alerts may miss the merged series. Use `kvarter doctor` and `kvarter alarm list` until there are fewer.
- name: kvarter-town
  rules:
  - alert: KvarterTownUnobserved
    expr: >-
      max by (namespace, job, shard) (kvarter_shard_has_leader{job="kvarter", shard!="0"})
      unless max by (namespace, job, shard) (kvarter_shard_observed{job="kvarter"}) == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: Nothing is known about the parts, services and alarms of shard {{ $labels.shard }}
      description: >-
        Find its leader with `kvarter cluster status`. Check that Prometheus scrapes that node, and that the node is upgraded.
  - alert: KvarterNotifierDown
    expr: max by (namespace, job) (max_over_time(kvarter_receivers{job="kvarter", state="unserved"}[1m])) > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: No notifier serves {{ $value }} of the receivers, so alarms are not sent
      description: >-
        Start or restart `kvarter edge`, or the notifier's own command. `kvarter alarm list` names the receiver, and how to retire
        one that is no longer needed.
  - alert: KvarterNotificationsUndelivered
    expr: max by (namespace, job) (max_over_time(kvarter_receivers{job="kvarter", state="failing"}[1m])) > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: Alarms do not reach {{ $value }} of the receivers
      description: >-
        `kvarter doctor` names the receiver and the error. `kvarter edge check` tries the connections.
  - alert: KvarterNoReceiver
    expr: >-
      sum by (namespace, job) (kvarter_receivers{job="kvarter"}) == 0
      and min by (namespace, job) (max by (namespace, job, shard) (kvarter_shard_observed{job="kvarter"})) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Alarms are sent to nobody
      description: >-
        Add a `[[notifier.receiver]]` to edge.toml, and run the edge.
  - alert: KvarterPartDown
    expr: max by (namespace, job, part) (max_over_time(kvarter_parts{job="kvarter", state="down"}[1m])) > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: The part {{ $labels.part }} runs nowhere
      description: >-
        Start or restart `kvarter edge`. If the part is no longer in edge.toml, run `kvarter edge enrol --prune`.
  - alert: KvarterPartFailing
    expr: max by (namespace, job, part) (max_over_time(kvarter_parts{job="kvarter", state="failing"}[1m])) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The part {{ $labels.part }} keeps failing
      description: >-
        `kvarter cluster status` has its last failure. Run `kvarter edge check` on its server.
  - alert: KvarterGatewaySilent
    expr: >-
      max by (namespace, job, rule) (max_over_time(kvarter_alarms_active{job="kvarter", rule=~"gateway_gone|gateway_silent|connector_gone|source_failing"}[1m])) > 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: A gateway or connector delivers no readings ({{ $labels.rule }})
      description: >-
        `kvarter alarm list` names it. Check its power, network and credential.
  - alert: KvarterCommandsSlow
    expr: >-
      histogram_quantile(0.9,
      sum by (namespace, job, le) (rate(kvarter_command_duration_seconds_bucket{job="kvarter", state="succeeded"}[10m]))) > 10
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: One command in ten takes over {{ $value | humanizeDuration }}
      description: >-
        The trace of a command shows where the time went. If commits are fast on the dashboard, check the gateways and devices.
  - alert: KvarterCommandsFail
    expr: >-
      sum by (namespace, job) (increase(kvarter_command_duration_seconds_count{job="kvarter", state=~"failed|expired"}[30m]))
      > clamp(sum by (namespace, job) (increase(kvarter_command_duration_seconds_count{job="kvarter", state="succeeded"}[30m])), 2.5, 20)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $value | printf "%.0f" }} commands expired or failed within half an hour'
      description: >-
        `kvarter feed watch --json` shows which. The usual cause is a disconnected gateway.
  - alert: KvarterQuarantinedDevices
    expr: sum by (namespace, job) (kvarter_devices_quarantined{job="kvarter"}) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $value }} devices get no commands, since the code for them keeps failing'
      description: >-
        This is a defect in Kvarter; please report it. The nodes' logs name the devices and the panic.
  - alert: KvarterServiceDown
    expr: >-
      max by (namespace, job, service) (max_over_time(kvarter_services{job="kvarter", service!="alarms", state=~"failed|stopped"}[1m])) > 0
    for: 3m
    labels: {severity: warning}
    annotations:
      summary: A service of the kind {{ $labels.service }} has failed or stopped
      description: >-
        `kvarter service list` names it, and `kvarter service check NAME` has the cause. Start its program if it is your own, or
        switch it off.
  - alert: KvarterAlarmsStale
    expr: >-
      max by (namespace, job) (max_over_time(kvarter_services{job="kvarter", service="alarms", state=~"failed|stopped|off"}[1m])) > 0
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: Alarms are neither raised nor cleared
      description: >-
        Run `kvarter service check city/alarms` and `kvarter cluster status`.
  - alert: KvarterCriticalAlarm
    expr: max by (namespace, job, rule) (max_over_time(kvarter_alarms_active{job="kvarter", severity="critical"}[1m])) > 0
    labels: {severity: warning}
    annotations:
      summary: The town has a critical alarm with the rule {{ $labels.rule }}
      description: >-
        `kvarter alarm list` shows it. Make sure that the control room knows.
- name: kvarter-backup-age
  rules:
  - alert: KvarterBackupOld
    expr: abs(time() - max by (namespace, job) (kvarter_backup_latest_seconds{job="kvarter"})) > 60 * 60
    for: 15m
    labels: {severity: critical}
    annotations:
      summary: The latest backup is too old, or there is none
      description: >-
        Run `kvarter backup PLACE` now. `kvarter cluster status` has the last failure of the part `backup`; a backup job has it in
        its log.
