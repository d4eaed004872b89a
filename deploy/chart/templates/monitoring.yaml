{{- if .Capabilities.APIVersions.Has "monitoring.coreos.com/v1" }}
{{- /* `helm upgrade --reuse-values` knows no values that are newer than the installed chart. */}}
{{- $labels := .Values.monitoring | default (dict "dashboardLabels" (dict "grafana_dashboard" "1")) }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ include "kvarter.metadata" (dict "context" . "labels" $labels.labels) | nindent 2 }}
spec:
  selector: {matchLabels: {{ include "kvarter.selector" . | fromYaml | toJson }}}
  podMetricsEndpoints: [{port: admin}]
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ include "kvarter.metadata" (dict "context" . "labels" $labels.labels) | nindent 2 }}
spec:
  {{- .Files.Get "files/alerts.yaml" | replace "RELEASE" .Release.Namespace | nindent 2 }}
  {{- if include "kvarter.takesBackups" . }}
  {{- .Files.Get "files/backup-alert.yaml" | replace "AGE_MAX" (mul 60 .Values.backup.ageMaxMinutes | toString) | nindent 2 }}
  {{- if not .Values.backup.to }}
          For the edge's backups, `kvarter cluster status` shows the last failure of the part `backup`.
  {{- end }}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{ include "kvarter.metadata" (dict "context" . "suffix" "dashboard" "labels" $labels.dashboardLabels) | nindent 2 }}
data:
  {{- $panels := list }}
  {{- range $at, $panel := .Files.Get "files/dashboard.yaml" | fromYamlArray }}
  {{- $panels = append $panels (dict
    "id" (add1 $at)
    "type" "timeseries"
    "title" $panel.title
    "gridPos" (dict "w" 12 "h" 8 "x" (mul 12 (mod $at 2)) "y" (mul 8 (div $at 2)))
    "fieldConfig" (dict "defaults" (dict "unit" ($panel.unit | default "short") "min" 0))
    "targets" (list (dict "refId" "A" "expr" $panel.expr "legendFormat" (printf "{{%s}}" ($panel.by | default "")))))
  }}
  {{- end }}
  kvarter.json: {{ dict "uid" "kvarter" "title" "Kvarter" "refresh" "10s" "time" (dict "from" "now-1h" "to" "now") "panels" $panels | toJson | squote }}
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
