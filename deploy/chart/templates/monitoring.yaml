{{- if and (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1") (dig "enabled" true (.Values.monitoring | default dict)) }}
{{- /* `helm upgrade --reuse-values` knows no values that are newer than the installed chart. */}}
{{- $labels := .Values.monitoring | default (dict "dashboardLabels" (dict "grafana_dashboard" "1")) }}
{{- $job := printf "%s/%s" .Release.Namespace (include "kvarter.name" .) }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ include "kvarter.metadata" (dict "context" . "labels" $labels.labels) | nindent 2 }}
spec:
  selector: {matchLabels: {{ include "kvarter.selector" . | fromYaml | toJson }}}
  podMetricsEndpoints:
  - port: admin
    interval: 30s
    relabelings:
    - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
    - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ include "kvarter.metadata" (dict "context" . "labels" $labels.labels) | nindent 2 }}
spec:
  {{- $rules := .Files.Get "files/alerts.yaml" | replace `job="kvarter"` (printf "namespace=%q, job=%q" .Release.Namespace $job) }}
  {{- $minutes := (.Values.backup | default dict).ageMaxMinutes | default 60 | int }}
  {{- $rules = $rules | replace "> 60 * 60" (printf "> %d * 60" $minutes) | fromYaml }}
  groups:
  {{- range $rules.groups }}
  {{- if or (ne .name "kvarter-backup-age") (include "kvarter.takesBackups" $) }}
  {{- list . | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{ include "kvarter.metadata" (dict "context" . "suffix" "dashboard" "labels" $labels.dashboardLabels) | nindent 2 }}
data:
  kvarter.json: {{ .Files.Get "files/dashboard.json" | quote }}
---
{{- end }}
# Clients reach the API, monitoring the metrics, and nobody but nodes the port of the nodes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{ include "kvarter.metadata" (dict "context" .) | nindent 2 }}
spec:
  podSelector: {matchLabels: {{ include "kvarter.selector" . | fromYaml | toJson }}}
  policyTypes: [Ingress]
  ingress:
  - from: [{podSelector: {matchLabels: {{ include "kvarter.selector" . | fromYaml | toJson }}}}]
  - ports: [{port: api}, {port: page}]
    {{- /* The chart's own callers are clients too. Nobody named: everybody. */}}
    {{- $callers := dict "podSelector" (dict "matchLabels" (dict "app.kubernetes.io/component" "caller")) }}
    from: {{ if .Values.allowed.clients }}{{ append .Values.allowed.clients $callers | toJson }}{{ else }}[]{{ end }}
  - ports: [{port: admin}]
    from: {{ toJson .Values.allowed.monitoring }}
