{{- /* The hooks run before the upgrade that first creates their certificate, too. It does not exist then, so they use the operator's. */}}
{{- $nodes := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kvarter.name" .) }}
{{- $program := "maintainer" }}
{{- if and $nodes (not (contains "maintainer=client:chart-maintainer" (toJson (get $nodes "spec")))) }}{{ $program = "" }}{{ end }}
{{- $pod := include "kvarter.caller" (dict "context" . "group" "tasks" "program" $program "command" (list "kvarter" "cluster" "scale" .Values.replicaCount)) }}
{{- /* An upgrade that corrects the values of pods which cannot start must not wait for them. */}}
{{- $isRepair := and $nodes (lt (dig "status" "readyReplicas" 0 $nodes | int) 2) (le (dig "spec" "replicas" 0 $nodes | int) (int .Values.replicaCount)) }}
# Nodes that are to go give their replicas away before their pods are ended. Does nothing where none is to go; a cluster that can not
# answer is upgraded with `helm upgrade --no-hooks`.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "kvarter.metadata" (dict "context" . "kind" "Job" "suffix" (printf "scale-%s" (sha256sum $pod | trunc 8))) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ if not $isRepair }}pre-upgrade,{{ end }}pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    # Argo CD would run it before the first installation, too, and wait for a cluster that is not there yet.
    argocd.argoproj.io/hook: Skip
spec:
  backoffLimit: 3
  # One that failed stays for a day, to be looked at.
  ttlSecondsAfterFinished: 86400
  template:
    {{- $pod | nindent 4 }}

{{- $marks := include "kvarter.restartMarks" . | fromJson }}
{{- $stored := dig "metadata" "annotations" dict $nodes }}
{{- $restarts := ne (get $marks "kvarter/pod-digest") (get $stored "kvarter/pod-digest") }}
{{- $isForced := and .Values.forceRestart (ne (get $marks "kvarter/force-restart") (get $stored "kvarter/force-restart")) }}
{{- if and $restarts (not $isForced) (not $isRepair) }}
{{- $command := list "kvarter" "cluster" "can-stop" "--wait" "1m" }}
{{- $check := include "kvarter.caller" (dict "context" . "group" "tasks" "program" $program "command" $command) }}
---
# Refuses an upgrade whose restart of the nodes would cost a majority. Kubernetes does not: an update ignores the disruption budget.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "kvarter.metadata" (dict "context" . "kind" "Job" "suffix" (printf "can-stop-%s" (sha256sum $check | trunc 8))) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    # After `scale`, so that the nodes which leave no longer count.
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    argocd.argoproj.io/hook: Skip
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    {{- $check | nindent 4 }}
{{- end }}
