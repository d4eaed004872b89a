# Each says what is wrong, what it costs the city, and what to do. `kvarter` stands for: kubectl exec kvarter-0 -c node -- kvarter
groups:
- name: kvarter
  rules:
  - alert: KvarterNoLeader
    expr: max by (namespace, shard) (kvarter_shard_has_leader) == 0
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: Shard {{ $labels.shard }} has no leader
      description: >-
        Its districts accept no readings or commands. Most of its replicas are down or cannot reach each other. `kvarter cluster status`
        names its nodes; `kubectl get pods` shows why they are down. If the disks of most of them are permanently lost, restore a backup.
  - alert: KvarterSilent
    expr: absent(kvarter_shard_has_leader{namespace="RELEASE"})
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: No node reports metrics
      description: >-
        Either no node runs, so no readings or commands are accepted, or Prometheus cannot reach the nodes. Run `kubectl get pods`;
        if they run, check `allowed.monitoring` in the chart's values.
  - alert: KvarterNodeAway
    expr: min by (namespace, peer) (kvarter_peer_reachable) == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Node {{ $labels.peer }} is unreachable
      description: >-
        Another failure may stop the shards with a replica on this node. `kubectl describe pod` shows why it is down. If its volume is
        lost, run `kvarter cluster node lost NAME` with the name of its pod.
  - alert: KvarterReplicaLags
    expr: max by (namespace, pod, shard) (kvarter_shard_staleness_seconds) > 60
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A replica of shard {{ $labels.shard }} is {{ $value | humanizeDuration }} behind, on {{ $labels.pod }}
      description: >-
        It cannot take over if the leader fails. Check the disk and CPU of {{ $labels.pod }}; if you delete the pod, it restarts
        from a snapshot.
  - alert: KvarterSlowDisk
    expr: histogram_quantile(0.99, sum by (namespace, pod, le) (rate(kvarter_log_sync_duration_seconds_bucket[5m]))) > 0.1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The disk of {{ $labels.pod }} takes {{ $value | humanizeDuration }} for a sync
      description: >-
        Every write waits for a sync. Move the node to a faster storage class, or find out what else uses the disk.
        Until then, `kvarter cluster drain NODE` moves its leaderships to other nodes.
  - alert: KvarterDiskFull
    expr: kvarter_disk_full == 1 or predict_linear(kvarter_disk_free_bytes[6h], 86400) < 0
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: The disk of {{ $labels.pod }} is full, or will be within a day
      description: >-
        A node with a full disk accepts no data. Enlarge the volume (edit the claim data-{{ $labels.pod }}, if its class allows that), or
        keep less: `history.bytes` and `retention.bytes` in the chart's `settings`.
  - alert: KvarterMemoryShort
    expr: process_memory_usage_bytes / process_memory_limit_bytes > 0.8
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.pod }} uses {{ $value | humanizePercentage }} of its memory"
      description: >-
        From 85 %, it accepts no more devices. Raise `resources.limits.memory`, or add nodes.
  - alert: KvarterCertificateEnds
    expr: kvarter_certificate_end_seconds - time() < 14 * 86400
    labels: {severity: critical}
    annotations:
      summary: The certificate of {{ $labels.pod }} expires in {{ $value | humanizeDuration }}
      description: >-
        Nodes then cannot connect to each other. It should have been renewed two weeks ago: check the jobs (`kubectl get cronjob,job`) or
        cert-manager's Certificates.
  - alert: KvarterQuarantinedDevices
    expr: sum by (namespace) (kvarter_devices_quarantined) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} devices get no commands, since the code for them keeps failing"
      description: >-
        This is a defect in Kvarter; please report it. The nodes' logs name the devices and the panic. Other devices are not affected.
  - alert: KvarterCommandsFail
    expr: >-
      sum by (namespace) (max by (namespace, shard) (increase(kvarter_shard_commands_total{state="issued"}[30m])))
      - sum by (namespace) (max by (namespace, shard) (increase(kvarter_shard_commands_total{state="succeeded"}[30m])))
      - sum by (namespace) (max by (namespace, shard) (kvarter_shard_commands_open))
      > 20
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value | humanize }} commands expired or failed within half an hour"
      description: >-
        Devices are not executing their commands. `kvarter feed watch --json` shows which. The usual cause is a disconnected gateway.
  - alert: KvarterOverloaded
    expr: sum by (namespace, pod) (rate(kvarter_requests_refused_total[5m])) > 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.pod }} refuses {{ $value | humanize }} requests per second"
      description: >-
        The shards are overloaded; requests of low criticality are refused first. Give the nodes more CPU, or add
        nodes: `helm upgrade --set replicaCount=…`.
