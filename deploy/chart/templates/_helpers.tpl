{{- /* The name of the nodes' StatefulSet, with which the names of the other objects begin. */}}
{{- define "kvarter.name" -}}
{{- $name := ternary .Release.Name (printf "%s-kvarter" .Release.Name) (contains "kvarter" .Release.Name) }}
{{- include "kvarter.fit" (dict "name" $name "kind" "StatefulSet") }}
{{- end }}

{{- /* The name of the object with this `suffix`. It needs the `kind` if that is one of those in "kvarter.fit". */}}
{{- define "kvarter.objectName" -}}
{{ include "kvarter.fit" (dict "name" (include "kvarter.name" .context) "suffix" .suffix "kind" .kind) }}
{{- end }}

{{- /* Joins `name` and `suffix`, within the length that Kubernetes allows for the `kind`. A name that fits never changes. In a longer
one, a hash takes the place of the end of `name`. Kubernetes itself adds 11 characters to the names of CronJobs and StatefulSets. */}}
{{- define "kvarter.fit" -}}
{{- $max := get (dict "CronJob" 52 "StatefulSet" 52 "Job" 63 "Service" 63) (.kind | default "") | default 253 }}
{{- $ending := ternary (printf "-%s" .suffix) "" (not (empty .suffix)) }}
{{- $whole := print .name $ending }}
{{- if le (len $whole) $max }}{{ $whole }}
{{- else }}
{{- $ending = printf "-%s%s" (sha256sum $whole | trunc 8) $ending }}
{{- $beginning := trunc (sub $max (len $ending) | max 1 | int) .name | trimAll "-." }}
{{- print $beginning $ending | trunc $max | trimAll "-." }}
{{- end }}
{{- end }}

{{- /* The host for a port on all addresses of a pod, of IPv4 and IPv6. Programs before 0.3.0 fail on `[::]` if the kernel lacks IPv6. */}}
{{- define "kvarter.allAddresses" -}}
{{ regexMatch `^v?0\.[0-2]([.-]|$)` (.Values.image.tag | default .Chart.AppVersion | toString) | ternary "0.0.0.0" "[::]" }}
{{- end }}

{{- /* The fields of a Service that choose between IPv4 and IPv6. Without them, it has the cluster's first family. */}}
{{- define "kvarter.ipFamilies" -}}
{{- with .Values.ipFamilyPolicy }}ipFamilyPolicy: {{ . }}{{ end }}
{{- with .Values.ipFamilies }}
ipFamilies: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "kvarter.selector" -}}
app.kubernetes.io/name: kvarter
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* The name is that of "kvarter.objectName". `labels` come on top, and replace none of the chart's own. */}}
{{- define "kvarter.metadata" -}}
{{- $own := dict "app.kubernetes.io/version" .context.Chart.AppVersion "app.kubernetes.io/managed-by" .context.Release.Service -}}
name: {{ include "kvarter.objectName" . }}
labels: {{ merge $own (include "kvarter.selector" .context | fromYaml) (.labels | default dict) (.context.Values.commonLabels | default dict) | toYaml | nindent 2 }}
{{- end }}

{{- define "kvarter.annotations" -}}
{{ with . }}annotations: {{ toJson . }}{{ end }}
{{- end }}

{{- /* The host names and IP addresses in the nodes' certificate, with spaces between them. */}}
{{- define "kvarter.hosts" -}}
{{- $name := include "kvarter.name" . -}}
localhost {{ $name }}.{{ .Release.Namespace }}.svc *.{{ $name }}-nodes.{{ .Release.Namespace }}.svc
{{- range (.Values.service | default dict).hosts }} {{ . }}
{{- if regexMatch "/|^[^:]+:[0-9]+$" . }}{{ fail (printf "service.hosts has %s: write only the name or address, without a scheme or port" .) }}{{ end }}
{{- end }}
{{- end }}

{{- /* The spec of an Ingress from `host` to the `port` of a `service`. Optional: `className`, and the certificate's `secret`. */}}
{{- define "kvarter.ingress" -}}
tls:
- hosts: [{{ .host | quote }}]
  {{- with .secret }}
  secretName: {{ . | quote }}
  {{- end }}
{{- with .className }}
ingressClassName: {{ . | quote }}
{{- end }}
rules:
- host: {{ .host | quote }}
  http:
    paths:
    - path: /
      pathType: Prefix
      backend: {service: {name: {{ .service }}, port: {name: {{ .port }}}}}
{{- end }}

{{- define "kvarter.cron" -}}
{{ if semverCompare ">=1.21-0" .Capabilities.KubeVersion.Version }}batch/v1{{ else }}batch/v1beta1{{ end }}
{{- end }}

{{- define "kvarter.portalStore" -}}
{{ .Values.portal.photos | default "/data/photos" }}
{{- end }}

{{- define "kvarter.portalAnnotations" -}}
nginx.ingress.kubernetes.io/proxy-body-size: 32m
nginx.ingress.kubernetes.io/enable-access-log: "false"
{{- end }}

{{- /* Whether backups are taken: by the CronJob, or by the edge. */}}
{{- define "kvarter.takesBackups" -}}
{{ if or .Values.backup.to (include "kvarter.edgeHas" (dict "context" . "table" "backup")) }}yes{{ end }}
{{- end }}

{{- define "kvarter.peer" -}}
{{ include "kvarter.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- /* Whether Helm can read the namespace: not under `helm template` or Argo CD, and not before `--create-namespace` has created it. */}}
{{- define "kvarter.seesNamespace" -}}
{{ if lookup "v1" "ServiceAccount" .Release.Namespace "default" }}yes{{ end }}
{{- end }}

{{- /* Where nodes read their zone: `machine` or `pod`. Under `auto`, a release keeps what it has, and earlier charts had only `machine`.
That needs a ClusterRole, and a template cannot ask whether Helm may create one. */}}
{{- define "kvarter.zonesFrom" -}}
{{- $from := (.Values.zones | default dict).from | default "auto" }}
{{- $account := lookup "v1" "ServiceAccount" .Release.Namespace (printf "%s-nodes" (include "kvarter.name" .)) }}
{{- if ne $from "auto" }}{{ $from }}
{{- else if $account }}{{ dig "metadata" "annotations" "kvarter/zones-from" "machine" $account }}
{{- else if include "kvarter.seesNamespace" . }}pod
{{- else }}machine
{{- end }}
{{- end }}

{{- /* Under `auto`, the authority that a release began with stays in charge: nodes would not trust another one at once. Without access to
the cluster, as `helm template` and Argo CD render, nobody can tell which that is, so it is the chart's own. Every cluster has the
ClusterRole that is looked up, but the admin of a namespace may not read it. */}}
{{- define "kvarter.certManager" -}}
{{- if eq .Values.certificates "cert-manager" }}yes
{{- else if and (eq .Values.certificates "auto") (.Capabilities.APIVersions.Has "cert-manager.io/v1") }}
{{- $authority := lookup "v1" "Secret" .Release.Namespace (printf "%s-authority" (include "kvarter.name" .)) }}
{{- $isOwn := and $authority (not (dig "metadata" "annotations" "cert-manager.io/certificate-name" "" $authority)) }}
{{- if $isOwn }}
{{- else if include "kvarter.seesNamespace" . }}yes
{{- else if lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "cluster-admin" }}yes
{{- end }}
{{- end }}
{{- end }}

{{- /* The names of all clients with a certificate, with spaces between them. */}}
{{- define "kvarter.clients" -}}
{{- $own := list "chart-backup" "chart-notifier" "chart-maintainer" "chart-portal" "chart-jobs" }}
{{- range $name, $_ := .Values.connectors }}{{ $own = append $own (printf "chart-connector-%s" $name) }}{{ end }}
{{- concat .Values.clients $own | uniq | join " " }}
{{- end }}

{{- /* The nodes' setting `access.grants`. It has the roles of all programs, so that enabling one restarts no node. Only
connectors add their own. */}}
{{- define "kvarter.grants" -}}
{{- if regexMatch `(?m)^\s*(access\.)?grants\s*=` .Values.settings }}
{{- fail "the chart replaces `grants` in `settings`: move them to the value access.grants" }}
{{- end }}
{{- /* `helm upgrade --reuse-values` knows no values that are newer than the installed chart. */}}
{{- $access := .Values.access | default dict }}
{{- include "kvarter.checkAdmin" (dict "context" . "nodes" (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kvarter.name" .))) }}
{{- /* An image of 0.3.0 refuses this option and stops the rollout. Without it, that image would lock all other clients out. */}}
{{- $grants := list (printf "admin=client:%s --about-people" (first .Values.clients)) }}
{{- range list "backup" "notifier" "maintainer" "portal" }}{{ $grants = append $grants (printf "%s=client:chart-%s" . .) }}{{ end }}
{{- range $access.jobRoles }}{{ $grants = append $grants (printf "%s=client:chart-jobs --about-people" .) }}{{ end }}
{{- range $name, $connector := .Values.connectors }}
{{- $scope := $connector.scope }}
{{- if not (hasKey $connector "scope") }}{{ $scope = include "kvarter.scope" (dict "name" $name "twins" (printf "--label connector=%s" $name) "arguments" $connector.arguments) }}{{ end }}
{{- $grants = append $grants (printf "gateway=client:chart-connector-%s --about-people %s" $name $scope | trim) }}
{{- if eq (first $connector.arguments) "gtfs-realtime" }}
{{- $timetable := include "kvarter.scope" (dict "name" $name "twins" "--kind timetable --kind bus_stop" "arguments" $connector.arguments) }}
{{- $grants = append $grants (printf "reader=client:chart-connector-%s %s" $name $timetable) }}
{{- end }}
{{- if eq (first $connector.arguments) "files" }}
{{- fail (printf "connectors.%s: a source of files runs only in the edge: add it to edge.config" $name) }}
{{- end }}
{{- if eq (first $connector.arguments) "ocpp" }}
{{- $districts := include "kvarter.scope" (dict "name" $name "twins" "" "arguments" $connector.arguments) }}
{{- $grants = append $grants (printf "ocpp=client:chart-connector-%s%s --district city" $name $districts) }}
{{- end }}
{{- end }}
{{- concat $grants ($access.grants | default list) | uniq | toJson }}
{{- end }}

{{- /* Fails if the first client is not the admin of the installed StatefulSet `nodes`, unless access.newAdmin names it. */}}
{{- define "kvarter.checkAdmin" -}}
{{- $installed := regexFind `\[\\"admin=client:[^ \\]+` (toJson .nodes) | trimPrefix `[\"admin=client:` }}
{{- $first := first .context.Values.clients }}
{{- if and $installed (ne $installed $first) (ne $first (dig "newAdmin" "" (.context.Values.access | default dict))) }}
{{- fail (printf "this would make %s the admin instead of %s, since the admin is the first of `clients`: keep %s first, or set access.newAdmin=%s" $first $installed $installed $first) }}
{{- end }}
{{- end }}

{{- /* A scope of the connector `name`: these `twins`, in the districts that its `arguments` name. */}}
{{- define "kvarter.scope" -}}
{{- $scope := .twins }}
{{- $words := list }}
{{- range toStrings .arguments }}{{ $words = concat $words (regexSplit "=" . 2) }}{{ end }}
{{- $option := "" }}
{{- range $word := $words }}
{{- if has $option (list "--district" "--also-in") }}
{{- range splitList "," $word }}
{{- if not (regexMatch "^[a-z0-9]+(-[a-z0-9]+)*$" .) }}
{{- fail (printf "connectors.%s.arguments has the district `%s`: write it as in the names of twins, with a-z, 0-9 and -" $.name .) }}
{{- end }}
{{- $scope = printf "%s --district %s" $scope . }}
{{- end }}
{{- end }}
{{- $option = $word }}
{{- end }}
{{- $scope }}
{{- end }}

{{- /* A certificate, as sources of a volume: that of the chart's `program`, or without one the operator's. */}}
{{- define "kvarter.client" -}}
{{- $client := first .context.Values.clients }}
{{- if .program }}{{ $client = printf "chart-%s" .program }}{{ end }}
{{- $secret := printf "%s-client-%s" (include "kvarter.name" .context) $client -}}
- secret: {name: {{ $secret }}, items: [{key: ca.crt, path: ca.crt}, {key: tls.crt, path: client.crt}, {key: tls.key, path: client.key}]}
{{- end }}

{{- /* A pod of `group` that runs `command` as `program`. Optional: an `image`, `spread`, further `labels` and `annotations`, another `restart` policy, further
fields of the `container`, a Secret with `files` and a ConfigMap with `settings` for /etc/kvarter, `secrets` for /secrets/NAME, the
`claim` of a volume for /data with `isClaimReadOnly`, `sharesClaim` to run beside its owner, and an empty `cache` for /cache. */}}
{{- define "kvarter.caller" -}}
{{ include "kvarter.pod" (set (pick . "context" "group" "spread") "template" (include "kvarter.callerTemplate" .)) }}
{{- end }}

{{- define "kvarter.callerTemplate" -}}
metadata: {labels: {app.kubernetes.io/component: caller{{ with .claim }}, kvarter/claim: {{ . }}{{ end }}{{ range $label, $value := .labels }}, {{ $label }}: {{ $value }}{{ end }}}{{ with .annotations }}, annotations: {{ toJson . }}{{ end }}}
spec:
  automountServiceAccountToken: false
  {{- if .sharesClaim }}
  # Only one machine at a time can mount the volume. A pod that matches its own term may run anywhere while it is the only one.
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {kvarter/claim: {{ .claim }}}}}]
  {{- end }}
  restartPolicy: {{ .restart | default "Never" }}
  containers:
  - name: caller
    image: {{ toJson .image }}
    command: {{ toStrings .command | toJson }}
    env:
    - {name: KVARTER_PROFILE, value: /etc/kvarter/client.toml}
    - {name: NO_COLOR, value: "1"}
    {{- include "kvarter.location" .context | nindent 4 }}
    {{- if .context.Values.languages }}
    - {name: KVARTER_LANGUAGES, value: /languages}
    {{- end }}
    {{- /* A variable, since earlier programs would refuse the option. */}}
    {{- if .isRegularBackup }}
    - {name: KVARTER_BACKUP_REGULAR, value: "true"}
    {{- end }}
    {{- if .cache }}
    - {name: CACHE_DIRECTORY, value: /cache}
    {{- end }}
    {{- with .secret }}
    envFrom: [{secretRef: {name: {{ . }}, optional: true}}]
    {{- end }}
    {{- with .container }}{{ toYaml . | nindent 4 }}{{ end }}
    volumeMounts: [{name: profile, mountPath: /etc/kvarter, readOnly: true}{{ if .claim }}, {name: data, mountPath: /data{{ if .isClaimReadOnly }}, readOnly: true{{ end }}}{{ end }}
      {{- if .cache }}, {name: cache, mountPath: /cache}{{ end }}
      {{- range $tag, $_ := .context.Values.languages }}, {name: language-{{ lower $tag }}, mountPath: /languages/{{ $tag }}, readOnly: true}{{ end }}
      {{- range $index, $secret := .secrets }}, {name: secret-{{ $index }}, mountPath: /secrets/{{ $secret }}, readOnly: true}{{ end }}]
  volumes:
  {{- range $tag, $configMap := .context.Values.languages }}
  - {name: language-{{ lower $tag }}, configMap: {name: {{ quote $configMap }}, optional: true}}
  {{- end }}
  {{- range $index, $secret := .secrets }}
  - {name: secret-{{ $index }}, secret: {secretName: {{ quote $secret }}, defaultMode: 0440}}
  {{- end }}
  {{- if .cache }}
  - {name: cache, emptyDir: {}}
  {{- end }}
  {{- with .claim }}
  - {name: data, persistentVolumeClaim: {claimName: {{ . }}}}
  {{- end }}
  - name: profile
    projected:
      defaultMode: 0440
      sources:
      - configMap: {name: {{ include "kvarter.name" .context }}, items: [{key: client.toml, path: client.toml}]}
      {{- include "kvarter.client" . | nindent 6 }}
      {{- with .settings }}
      - configMap: {name: {{ . }}}
      {{- end }}
      {{- with .files }}
      - secret: {name: {{ . }}}
      {{- end }}
{{- end }}
