# Nodes of the cluster. Change it, and `helm upgrade` does the rest; fewer than 3 can not lose one.
replicaCount: 3
# An upgrade that restarts the nodes is refused if that would cost a shard its majority. To insist, give a new word, such as today's date.
# Each word counts for one upgrade, so `--reuse-values` does not switch the check off for good.
forceRestart: ""

image:
  repository: kvarter
  # Empty: the chart's appVersion.
  tag: ""
  # E.g. sha256:…. It takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Volume of each node. History takes what the volume can spare, and an alarm says when that is too little. For sizes, see node/docs/reference/performance.md.
storage:
  # To change it later, follow deploy/docs/machines.md.
  size: 10Gi
  # Empty: the cluster's default class.
  class: ""

# Of each node.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 2Gi}
# Whether containers without a CPU or memory limit get one: true, false, or auto, where Helm finds a ResourceQuota or LimitRange that needs it.
defaultLimits: auto

# Labels of all objects and pods.
commonLabels: {}
# From here to `pods`: for all pods, including Jobs and hooks. See deploy/docs/platform.md.
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
# They replace the even spread of nodes, edge and notifiers over machines and zones. The chart fills in a missing `labelSelector`.
topologySpreadConstraints: []
priorityClassName: ""
# Merged into the chart's own, which meet the Pod Security level `restricted` with user and group 10001.
podSecurityContext: {}
securityContext: {}
# true: the chart sets no user or group, as OpenShift requires.
platformAssignsUser: false
# As `env`, `envFrom`, `volumes` and `volumeMounts` of Kubernetes, e.g. for OTEL_* variables.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
# Replaces these values for a group of pods, e.g. {nodes: {priorityClassName: high}}. The groups are nodes, edge, portal, connectors, alarms,
# backup, jobs, and tasks, which are the chart's short Jobs and its test. The last five also take `resources`.
pods: {}

# While fewer machines are usable, a node waits instead of joining another one on its machine. Use 3 in production. Needs Kubernetes 1.27.
minMachines: 1
zones:
  # Where a node reads its zone. machine: needs a ClusterRole. pod: needs no rights, but has no zone before Kubernetes 1.35.
  # auto: what the release has; pod for a new release in an existing namespace; otherwise machine.
  from: auto
  # false: a cluster admin lets the ServiceAccount {release}-nodes read machines, and the chart has no ClusterRole.
  createRole: true
# Of the nodes.
serviceAccount:
  annotations: {}

# Of all Services, as in a Service. Empty: the cluster's first family, whether that is IPv4 or IPv6. PreferDualStack: both, where the
# cluster has both. See deploy/docs/platform.md.
ipFamilyPolicy: ""
# E.g. [IPv6, IPv4]. Kubernetes does not let the first family of a Service change.
ipFamilies: []

# The Service {release}-external publishes the gRPC API and no other port. See deploy/docs/outside.md.
service:
  # LoadBalancer or NodePort. With ClusterIP, it exists only if there are `hosts` or `annotations`.
  type: ClusterIP
  # The DNS names and IP addresses that clients call, without a port. The nodes' certificate gets them, and no pod restarts.
  hosts: []
  port: 7400
  annotations: {}
  # Also nodePort, externalTrafficPolicy, loadBalancerIP, loadBalancerClass and loadBalancerSourceRanges, as in a Service.

# Of the nodes, as `kvarter node --print-sample` explains them. The entries of the Secret {release}-oidc, if there is one, are files in
# /etc/kvarter, for `oidc.client_secret_file` and `oidc.ca`.
settings: |
  [telemetry]
  log_format = "json"

# Who calls the cluster: each gets a certificate in the Secret {release}-client-{name}. The first one is the admin, and the others have no
# rights until they are granted roles.
clients: [operator]
# Who makes the certificates: cert-manager, own (a Job of the chart), or auto: cert-manager where Helm finds it at the installation, and own
# where templates are rendered without access to the cluster. Do not change it later: nodes that trust one authority refuse the other.
certificates: auto

# Who may do what, as node/docs/guide/access.md explains.
access:
  # Further roles for the whole city, as ROLE=client:NAME or ROLE=group:NAME, e.g. [reader=client:traffic]. A change restarts the nodes one
  # after the other; `kvarter role grant` does not, and can limit a role to districts, kinds and labels.
  grants: []
  # An upgrade that makes another client the first of `clients`, and so the admin, fails unless this names that client.
  newAdmin: ""
  # The roles of `jobs`, which call as client:chart-jobs. A simulated town needs [gateway, engineer, operator].
  jobRoles: []

# An Ingress for the page. Where `allowed.clients` is set, it has to include the ingress controller.
ingress:
  # E.g. kvarter.example. Empty: there is no Ingress.
  host: ""
  # Empty: the cluster's default class.
  className: ""
  # Secret with the certificate of `host`. Empty: the controller's default one.
  secret: ""
  # The controller has to call the nodes by HTTPS, and pass requests of up to 4 MiB. The chart tells ingress-nginx both, and sets
  # `appProtocol`; other controllers need their own settings.
  annotations: {}
  # For controllers that read their settings from the Service, such as Traefik and Contour.
  serviceAnnotations: {}

# Who may connect, as `from` of a NetworkPolicy; nodes always reach each other. Empty: everybody.
allowed:
  clients: []
  monitoring: []

# What the Prometheus Operator and Grafana are to find. There are a PodMonitor, a PrometheusRule and a dashboard where the operator is installed.
monitoring:
  # false: none of them, for an account that may not create them.
  enabled: true
  # Of the PodMonitor and the PrometheusRule: most installations of Prometheus ignore those without their label, e.g. {release: prometheus}.
  # `kubectl get prometheus -A -o jsonpath='{range .items[*]}{.spec.podMonitorSelector} {.spec.ruleSelector}{"\n"}{end}'` shows it.
  labels: {}
  # Of the ConfigMap with the dashboard: what Grafana's sidecar looks for.
  dashboardLabels: {grafana_dashboard: "1"}

# A ConfigMap for each language that the town adds or rewords, as node/docs/guide/languages.md explains, e.g. {de: texts-de}.
languages: {}

# Connectors, publishers, the notifier, the portal, the archive and backups, from the edge.toml of node/docs/guide/edge.md. The pods' directory
# /etc/kvarter/edge has that file, `files`, and in secrets/ the keys and the entries of `secrets`.
edge:
  # The content of edge.toml: --set-file edge.config=edge.toml. The chart replaces the endpoints and the authority of its [cluster].
  # A change restarts only the parts that it concerns. Empty: there is no edge.
  config: ""
  # The files that it names, by their relative paths: --set-file 'edge.files.bins\.yaml=bins.yaml'. They are in ConfigMaps.
  files: {}
  # Secrets with passwords, tokens and certificates. Their entries are the files secrets/{entry}.
  secrets: []
  # A Secret with connect.key, publish.key, notifier.key, portal.key, archive.key and backup.key, from which the parts' tokens are derived.
  # Empty: the chart creates the Secret {release}-edge-keys, which outlives the release.
  keys: ""
  # A Secret whose entries are variables for object stores: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, …
  env: ""
  # Claims by the paths at which all pods mount them, for parts with `shared = true`, e.g. {/srv/backups: backups}. Create them with the
  # access mode ReadWriteMany.
  volumes: {}
  # For each part that listens, a Service {release}-edge-{name}. `portal` and `portal-admin` lead to the pods that run the portal.
  services: {}
    # os2iot:
    #   # That of `listen = "[::]:8090"`, and that of the Service.
    #   port: 8090
    #   type: ClusterIP
    #   annotations: {}
    #   # Who may connect, as `from` of a NetworkPolicy. Empty: everybody, or `allowed.monitoring` for `portal-admin`.
    #   allowed: []
    #   # As for the page. A change of the host of `portal` restarts the nodes one after the other.
    #   ingress: {host: os2iot.town.example}
    #   # Only this pod, for a part with `servers`.
    #   server: kvarter-edge-0
  # The pods are the servers {release}-edge-0, {release}-edge-1, …
  replicas: 3
  # Of each pod's own volume, /var/lib/kvarter-edge. To change it later, follow deploy/docs/machines.md.
  storageSize: 2Gi
  # Empty: 1 GiB of memory.
  resources: {}
  # true: the enrolment removes the roles and twins of parts that the file no longer has.
  prune: false
  # How long the tokens of a replaced key stay valid, e.g. 0s for a stolen one. Empty: a day.
  grace: ""
  portal:
    # A [portal] runs in the pods {release}-edge-portal-0, …, which have only its key and what is named here. false: it runs with the other
    # parts, where it can read their secrets. Beside a [backup], that raises an alarm.
    apart: true
    secrets: []
    env: ""
    volumes: {}
    replicas: 2
    storageSize: 2Gi
    resources: {}

# `alarms`, `connectors`, `portal` and `backup.to` run parts without `edge`, each in pods of its own.

# Two notifiers on different machines send alarms by webhook and e-mail, as node/docs/guide/notifications.md explains.
alarms:
  # Secret with receivers.toml, and with the files that it names in /etc/kvarter, such as mail-password. Empty: nobody is notified.
  receivers: ""

# Connectors by name, as node/docs/guide/connectors.md explains. Each is a Deployment {release}-connector-{name}, and one for HTTP or OCPP has a
# Service of that name on port 8080. Adding or removing one, or changing its scope, restarts the nodes one after the other.
connectors: {}
  # bins:
  #   # Of `kvarter connect`. The chart adds --name, --mapping and --listen.
  #   arguments: [mqtt, --broker, "mqtts://broker.example", --user, kvarter, --password-file, /secrets/broker/password, --district, street]
  #   # The mapping file, if it needs one.
  #   mapping: |
  #     format: chirpstack
  #     kind: waste_container
  #   # Secrets with passwords, tokens and certificates. Their entries are the files /secrets/{secret}/{entry}.
  #   secrets: [broker]
  #   # Of its role `gateway`, as options of `kvarter role grant`; "" is the whole city. By default, its label in the districts of its arguments.
  #   scope: --label connector=bins --district street
  #   # For HTTP and OCPP: who may connect, as `from` of a NetworkPolicy. Empty: everybody.
  #   allowed: []
  #   resources: {}

# The public portal, as node/docs/guide/portal.md explains.
portal:
  # E.g. town.example. Empty: there is no portal. A change restarts the nodes one after the other.
  host: ""
  # The addresses of the ingress controller, whose X-Forwarded-For names the visitor, e.g. [10.42.0.0/16].
  trustedProxies: []
  # An object store for photos and the keys of votes, e.g. s3://city-portal/photos, with its variables in the Secret {release}-portal.
  # Do not use the bucket of the backups. Two portals then run. Empty: one portal runs, with a volume like a node's.
  photos: ""
  # Further arguments of `kvarter portal`, e.g. [--mail, /secrets/mail/mail.toml].
  # A vote opens only with [--vote-escrow, PUBLIC_KEY], from `kvarter vote escrow`.
  arguments: []
  # Their entries are the files /secrets/{secret}/{entry}.
  secrets: []
  # As for the page: `className`, `secret` and `annotations`.
  ingress: {}
  # Empty: 512 MiB of memory.
  resources: {}

# Backups of state, history, the audit log and the portal's store, to an object store. The entries of the Secret {release}-backup are
# variables: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, …, and KVARTER_BACKUP_KEY, a long secret that encrypts the backups.
# Keep a copy of that key outside of Kubernetes, and confirm it with `kvarter confirm-backup-key`.
backup:
  # E.g. s3://city/kvarter. Empty: none are taken.
  to: ""
  schedule: "*/10 * * * *"
  # true: backups need no KVARTER_BACKUP_KEY, and anybody with access to them can read personal data.
  unencrypted: false
  # Backups and restores include the portal's photos and votes. With `portal.photos`, the credentials above need access to that bucket.
  portalStore: true
  # All backups of two days are kept, and one a day for `keepDays`, by default 30. `keep` keeps only that many of the newest instead.
  # keepDays: 30
  # keep: 336
  # An alert tells when the latest backup is older.
  ageMaxMinutes: 60
# The backup that a new cluster begins with. One that has begun does not look at it.
restore:
  from: ""
  # E.g. 2026-12-18T21:30:00Z. Empty: as things were last.
  at: ""
  # Devices get no orders and citizens no mail until `kvarter restore confirm`. Votes are not counted before that in any case.
  holdOrders: true

# Programs that call the cluster, e.g. {town: [kvarter-sim, run, --preset, odense]}, and the image that has them. Each runs once, and
# again when it or the image's tag is another.
jobs: {}
# Without a tag, or with @sha256:….
tools: kvarter-tools
