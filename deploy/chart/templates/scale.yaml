{{- /* The hook runs before the upgrade that first enforces roles, too. Its certificate does not exist then, so it uses the operator's. */}}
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
  {{- include "kvarter.metadata" (dict "context" . "suffix" (printf "scale-%s" (sha256sum $pod | trunc 8))) | nindent 2 }}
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
