{{- /* `helm upgrade --reuse-values` knows no values that are newer than the installed chart. */}}
{{- with $receivers := (.Values.alarms | default dict).receivers }}
{{- $command := list "kvarter" "alarm" "notify" "--config" "/etc/kvarter/receivers.toml" "--dir" "/data/told" }}
{{- $both := dict "key" "app.kubernetes.io/name" "operator" "In" "values" (list "kvarter-alarms" "kvarter-alarms-2") }}
{{- $spread := dict "matchLabels" (dict "app.kubernetes.io/instance" $.Release.Name) "matchExpressions" (list $both) }}
{{- /* Two notifiers: one delivers, and the other takes over when that one or its machine is lost. */}}
{{- range $suffix := list "alarms" "alarms-2" }}
{{- $claim := printf "%s-%s" (include "kvarter.name" $) $suffix }}
{{- $labels := dict "app.kubernetes.io/name" (printf "kvarter-%s" $suffix) "app.kubernetes.io/instance" $.Release.Name }}
---
# Not a StatefulSet, whose pod would stay on a lost machine until somebody deletes it.
apiVersion: apps/v1
kind: Deployment
metadata: {{ include "kvarter.metadata" (dict "context" $ "suffix" $suffix) | nindent 2 }}
spec:
  replicas: 1
  # A directory has one notifier at a time.
  strategy: {type: Recreate}
  selector: {matchLabels: {{ toJson $labels }}}
  template:
    {{- include "kvarter.caller" (dict "context" $ "group" "alarms" "spread" $spread "program" "notifier" "command" $command "labels" $labels "restart" "Always" "files" $receivers "claim" $claim) | nindent 4 }}
---
# What each receiver has got.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{ include "kvarter.metadata" (dict "context" $ "suffix" $suffix) | nindent 2 }}
spec:
  {{- include "kvarter.claim" (dict "context" $ "name" $claim "size" "1Gi") | nindent 2 }}
{{- end }}
{{- end }}
