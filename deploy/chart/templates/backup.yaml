{{- /* `helm upgrade --reuse-values` knows no values that are newer than the installed chart. */}}
{{- $portal := .Values.portal | default dict }}
{{- $name := include "kvarter.name" . }}
{{- $pod := dict "context" . "group" "backup" "program" "backup" "secret" (printf "%s-backup" $name) }}
{{- $store := list }}
{{- if and $portal.host .Values.backup.portalStore }}
{{- $store = list (printf "--portal-store=%s" (include "kvarter.portalStore" .)) }}
{{- if not $portal.photos }}
{{- $_ := set $pod "claim" (printf "%s-portal" $name) }}
{{- $_ := set $pod "sharesClaim" true }}
{{- end }}
{{- end }}
{{- if .Values.backup.to }}
{{- $command := concat (list "kvarter" "backup" .Values.backup.to) $store }}
{{- if .Values.backup.unencrypted }}{{ $command = append $command "--unencrypted" }}{{ end }}
{{- with .Values.backup.keep }}{{ $command = append $command (printf "--keep=%d" (int .)) }}{{ end }}
{{- with .Values.backup.keepDays }}{{ $command = append $command (printf "--keep-days=%d" (int .)) }}{{ end }}
apiVersion: {{ include "kvarter.cron" . }}
kind: CronJob
metadata: {{ include "kvarter.metadata" (dict "context" . "kind" "CronJob" "suffix" "backup") | nindent 2 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # The next one takes what this one did not.
      backoffLimit: 0
      activeDeadlineSeconds: 3600
      template:
        {{- include "kvarter.caller" (merge (dict "command" $command "isClaimReadOnly" true "isRegularBackup" true) $pod) | nindent 8 }}
{{- end }}
{{- if and .Values.restore.from $store }}
{{- $command := concat (list "kvarter" "restore" .Values.restore.from) $store }}
{{- with .Values.restore.at }}{{ $command = append $command (printf "--at=%s" .) }}{{ end }}
{{- $template := include "kvarter.caller" (merge (dict "command" $command) $pod) }}
---
# Fills the portal's store. It only adds files, so it may run again. Kubernetes changes no Job that exists: one with another content has
# another name.
apiVersion: batch/v1
kind: Job
metadata: {{ include "kvarter.metadata" (dict "context" . "kind" "Job" "suffix" (printf "restore-%s" (sha256sum $template | trunc 8)) "labels" (dict "app.kubernetes.io/component" "restore")) | nindent 2 }}
spec:
  backoffLimit: 6
  template:
    {{- $template | nindent 4 }}
{{- end }}
