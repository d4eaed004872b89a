{{- /* A quantity of Kubernetes, such as 500m or 2Gi, as a number. */}}
{{- define "kvarter.amount" -}}
{{- $factors := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 }}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- mulf (toString . | trimSuffix $unit) (get $factors $unit | default 1) }}
{{- end }}

{{- /* Whether the first of two quantities is larger. */}}
{{- define "kvarter.exceeds" -}}
{{ if gt (include "kvarter.amount" (first .) | float64) (include "kvarter.amount" (last .) | float64) }}yes{{ end }}
{{- end }}

{{- /* The namespace's `quotas`, and its limit `ranges` for containers and pods. Read once, and only for `defaultLimits: auto`. */}}
{{- define "kvarter.policies" -}}
{{- if not (hasKey .Release "policies") }}
{{- $quotas := list }}
{{- $ranges := list }}
{{- if not (kindIs "bool" .Values.defaultLimits) }}
{{- $quotas = (lookup "v1" "ResourceQuota" .Release.Namespace "").items }}
{{- range (lookup "v1" "LimitRange" .Release.Namespace "").items }}{{ $ranges = concat $ranges (.spec.limits | default list) }}{{ end }}
{{- end }}
{{- $_ := set .Release "policies" (dict "quotas" $quotas "ranges" $ranges) }}
{{- end }}
{{- toYaml .Release.policies }}
{{- end }}

{{- /* The `given` resources of a container in `group`, with what they lack. A limit throttles or kills, so one is added only where the
namespace requires it. */}}
{{- define "kvarter.resources" -}}
{{- $policies := include "kvarter.policies" .context | fromYaml }}
{{- $given := deepCopy (.given | default dict) }}
{{- $requests := $given.requests | default dict }}
{{- $limits := $given.limits | default dict }}
{{- $defaults := ternary (dict "cpu" "250m" "memory" "256Mi") (dict "cpu" "1" "memory" "1Gi") (eq .group "tasks") }}
{{- range $resource, $request := dict "cpu" "100m" "memory" "128Mi" }}
{{- $limit := get $defaults $resource }}
{{- $needsLimit := eq (toString $.context.Values.defaultLimits) "true" }}
{{- range $policies.quotas }}{{ if dig "spec" "hard" (print "limits." $resource) "" . }}{{ $needsLimit = true }}{{ end }}{{ end }}
{{- range $policies.ranges }}
{{- if or (dig "default" $resource "" .) (dig "max" $resource "" .) (dig "maxLimitRequestRatio" $resource "" .) }}{{ $needsLimit = true }}{{ end }}
{{- with dig "default" $resource "" . }}{{ if and (ne $.group "tasks") (include "kvarter.exceeds" (list . $limit)) }}{{ $limit = . }}{{ end }}{{ end }}
{{- with dig "min" $resource "" . }}{{ if include "kvarter.exceeds" (list . $request) }}{{ $request = . }}{{ end }}{{ end }}
{{- with $max := dig "max" $resource "" . }}
{{- if include "kvarter.exceeds" (list $limit $max) }}{{ $limit = $max }}{{ end }}
{{- $asked := get $limits $resource | default (get $requests $resource) }}
{{- if include "kvarter.exceeds" (list $asked $max) }}
{{- fail (printf "the namespace's LimitRange allows %v of %s, but `resources` of the %s have %v: lower them" $max $resource $.group $asked) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* With a limit alone, Kubernetes requests that much. */}}
{{- if not (get $limits $resource) }}
{{- $request = get $requests $resource | default $request }}
{{- $_ := set $requests $resource $request }}
{{- if include "kvarter.exceeds" (list $request $limit) }}{{ $limit = $request }}{{ end }}
{{- if $needsLimit }}{{ $_ := set $limits $resource $limit }}{{ end }}
{{- end }}
{{- range $policies.ranges }}
{{- $request = get $requests $resource | default (get $limits $resource) }}
{{- $least := dig "min" $resource 0 . }}
{{- with dig "maxLimitRequestRatio" $resource "" . }}
{{- $share := divf (include "kvarter.amount" (get $limits $resource)) (include "kvarter.amount" .) }}
{{- if include "kvarter.exceeds" (list $share $least) }}{{ $least = $share }}{{ end }}
{{- end }}
{{- if include "kvarter.exceeds" (list $least $request) }}
{{- fail (printf "the namespace's LimitRange needs a request of %v of %s, but `resources` of the %s have %v: see deploy/docs/platform.md" $least $resource $.group $request) }}
{{- end }}
{{- end }}
{{- end }}
{{- range $key, $amounts := dict "requests" $requests "limits" $limits }}{{ with $amounts }}{{ $_ := set $given $key . }}{{ end }}{{ end }}
{{- toYaml $given }}
{{- end }}

{{- /* Fails if a quota cannot hold even the nodes and one task. Helm would report success, and pods would be missing. */}}
{{- define "kvarter.checkQuota" -}}
{{- $node := include "kvarter.resources" (dict "context" . "group" "nodes" "given" .Values.resources) | fromYaml }}
{{- $task := include "kvarter.resources" (dict "context" . "group" "tasks" "given" (dig "tasks" "resources" dict (.Values.pods | default dict))) | fromYaml }}
{{- $_ := merge $node (dict "requests" (dict "storage" .Values.storage.size)) }}
{{- range $quota := (include "kvarter.policies" . | fromYaml).quotas }}
{{- if not (or $quota.spec.scopes $quota.spec.scopeSelector) }}
{{- range $key, $hard := $quota.spec.hard }}
{{- $side := ternary "limits" "requests" (hasPrefix "limits." $key) }}
{{- $resource := trimPrefix (print $side ".") $key }}
{{- $ofNode := dig $side $resource 0 $node }}
{{- $ofTask := dig $side $resource 0 $task }}
{{- $needed := include "kvarter.amount" $ofNode | mulf $.Values.replicaCount | addf (include "kvarter.amount" $ofTask) }}
{{- if include "kvarter.exceeds" (list $needed $hard) }}
{{- $value := ternary "storage.size" (printf "resources.%s.%s" $side $resource) (eq $resource "storage") }}
{{- fail (printf "the ResourceQuota %s allows %v of %s, but %v nodes need %v each, and a Job %v: lower %s, or have the quota raised" $quota.metadata.name $hard $key $.Values.replicaCount $ofNode $ofTask $value) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Fails before anything has changed if the StatefulSet `name` has volumes of another `size`, which Kubernetes would refuse halfway. */}}
{{- define "kvarter.checkVolumes" -}}
{{- range dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" .context.Release.Namespace .name) }}
{{- $size := .spec.resources.requests.storage }}
{{- if ne (include "kvarter.amount" $size) (include "kvarter.amount" $.size) }}
{{- fail (printf "the StatefulSet %s has volumes of %s, and an upgrade alone cannot make them %s: follow \"Larger volumes\" in deploy/docs/machines.md" $.name $size $.size) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The spec of the claim `name`. One that exists keeps its `size` and class, so that those of the nodes can change. */}}
{{- define "kvarter.claim" -}}
{{- $found := lookup "v1" "PersistentVolumeClaim" .context.Release.Namespace .name -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ dig "spec" "resources" "requests" "storage" .size $found }}}}
{{- with dig "spec" "storageClassName" .context.Values.storage.class $found }}
storageClassName: {{ . }}
{{- end }}
{{- end }}
