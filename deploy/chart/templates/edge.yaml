{{- /* `helm upgrade --reuse-values` knows no values that are newer than the installed chart, so their defaults are here, too. */}}
{{- $edge := .Values.edge | default dict }}
{{- if $edge.config }}
{{- $name := include "kvarter.name" . }}
{{- $portal := $edge.portal | default dict }}
{{- $sorts := splitList " " (include "kvarter.edgeSorts" .) }}

{{- range $connector, $_ := .Values.connectors }}
{{- if include "kvarter.edgeHas" (dict "context" $ "table" (printf "connect.%s" $connector)) }}
{{- fail (printf "edge.config has [connect.%s], so remove connectors.%s: the two would take the devices from each other" $connector $connector) }}
{{- end }}
{{- end }}

{{- $files := dict "." (dict "edge.toml" $edge.config) }}
{{- range $path, $content := $edge.files }}
{{- $_ := set $files (dir $path) (merge (dict (base $path) $content) (get $files (dir $path) | default dict)) }}
{{- end }}
{{- $ownKeys := include "kvarter.edgeOwnKeys" . }}
{{- $keys := dict "secret" (dict "name" ($edge.keys | default $ownKeys) "optional" (not $ownKeys)) }}
{{- $admin := include "kvarter.client" (dict "context" .) | fromYamlArray | first }}
{{- $authority := dict "secret" (dict "name" $admin.secret.name "items" (list (dict "key" "ca.crt" "path" "ca.crt"))) }}
{{- $common := dict "context" . "suffix" "edge" "files" $files "keys" $keys "cluster" (list $authority) }}
{{- include "kvarter.edgeFiles" $common }}

{{- /* The StatefulSets, by the ends of their names. */}}
{{- $groups := dict "edge" (dict "values" $edge "replicas" ($edge.replicas | default 3) "sorts" $sorts "selection" list) }}
{{- $isApart := ne (toString $portal.apart) "false" }}
{{- if and $isApart (regexMatch `(?m)^\s*(\[+\s*portal\s*[\].]|portal\s*[.=])` $edge.config) }}
{{- include "kvarter.checkPortalApart" . }}
{{- $_ := set $groups.edge "sorts" (without $sorts "portal") }}
{{- $_ := set $groups.edge "selection" (list "--except=portal") }}
{{- $_ := set $groups "edge-portal" (dict "values" $portal "replicas" ($portal.replicas | default 2) "sorts" (list "portal") "selection" (list "--only=portal")) }}
{{- else if and (not $isApart) (or $portal.secrets $portal.env $portal.volumes) }}
{{- fail "edge.portal.secrets, env and volumes need edge.portal.apart=true: otherwise the portal has those of `edge`" }}
{{- end }}

{{- $servers := list }}
{{- range $suffix, $group := $groups }}
{{- $_ := set $group "name" (include "kvarter.objectName" (dict "context" $ "kind" "StatefulSet" "suffix" $suffix)) }}
{{- $_ := set $group "servers" list }}
{{- range until (int $group.replicas) }}{{ $_ := set $group "servers" (append $group.servers (printf "%s-%d" $group.name .)) }}{{ end }}
{{- $servers = concat $servers $group.servers }}
{{- end }}
{{- range regexFindAll `(?m)^[ \t]*servers\s*=\s*(\[[^\]]*\]|.*)` $edge.config -1 }}
{{- if not (regexMatch (printf `["'](%s)["']` (join "|" $servers)) .) }}
{{- fail (printf "edge.config has `%s`, so that part would run nowhere: the servers here are %s" (trim .) (join ", " $servers)) }}
{{- end }}
{{- end }}

{{- range $suffix, $group := $groups }}
{{- $metadata := include "kvarter.metadata" (dict "context" $ "kind" "StatefulSet" "suffix" $suffix) | nindent 2 }}
{{- $labels := dict "app.kubernetes.io/name" (printf "kvarter-%s" $suffix) "app.kubernetes.io/instance" $.Release.Name }}
{{- /* A rollout stops at a pod that cannot read the file. It waits neither for the cluster nor for the enrolment, and a failing part takes no other part out of its Service. */}}
{{- $check := dict "command" (concat (list "kvarter" "edge" "check" "--offline") $group.selection) }}
{{- $container := dict "startupProbe" (dict "exec" $check "initialDelaySeconds" 5 "periodSeconds" 5 "timeoutSeconds" 20 "failureThreshold" 12) }}
{{- $_ := set $container "resources" ($group.values.resources | default (dict "limits" (dict "memory" "1Gi"))) }}
{{- $pod := dict "arguments" (prepend $group.selection "--watch") "sorts" $group.sorts "container" $container "spread" (dict "matchLabels" $labels) }}
{{- $_ := set $pod "labels" (merge (dict "app.kubernetes.io/component" "caller") $labels) }}
{{- $size := $group.values.storageSize | default "2Gi" }}
{{- include "kvarter.checkVolumes" (dict "context" $ "name" $group.name "size" $size) }}
---
# The name of a pod is that of its server.
apiVersion: apps/v1
kind: StatefulSet
metadata: {{ $metadata }}
spec:
  serviceName: {{ $group.name }}-pods
  replicas: {{ $group.replicas }}
  podManagementPolicy: Parallel
  selector: {matchLabels: {{ toJson $labels }}}
  template:
    {{- include "kvarter.edgePod" (merge $pod (pick $group.values "secrets" "env" "volumes") $common) | nindent 4 }}
  volumeClaimTemplates:
  - metadata: {name: state}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ $size }}}}
      {{- with $.Values.storage.class }}
      storageClassName: {{ . }}
      {{- end }}
---
apiVersion: {{ if $.Capabilities.APIVersions.Has "policy/v1" }}policy/v1{{ else }}policy/v1beta1{{ end }}
kind: PodDisruptionBudget
metadata: {{ $metadata }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {{ toJson $labels }}}

{{- /* Ports are numbers and not in the pods' spec, so that a new one restarts no pod. */}}
{{- $rules := list }}
{{- range $part, $service := $edge.services }}
{{- $isPortal := has $part (list "portal" "portal-admin") }}
{{- if eq $suffix (ternary "edge-portal" "edge" (and $isPortal (eq (len $groups) 2))) }}
{{- $allowed := $service.allowed | default (ternary $.Values.allowed.monitoring list (eq $part "portal-admin")) }}
{{- $rules = append $rules (dict "ports" (list (dict "port" $service.port)) "from" $allowed) }}
{{- $metadata := include "kvarter.metadata" (dict "context" $ "kind" "Service" "suffix" (printf "edge-%s" $part)) | nindent 2 }}
{{- $selector := deepCopy $labels }}
{{- if and $service.server (not (has $service.server $group.servers)) }}
{{- fail (printf "edge.services.%s.server must be one of %s" $part (join ", " $group.servers)) }}
{{- end }}
{{- with $service.server }}{{ $_ := set $selector "statefulset.kubernetes.io/pod-name" . }}{{ end }}
---
apiVersion: v1
kind: Service
metadata: {{ $metadata }}
  {{- include "kvarter.annotations" (merge (dict) ($service.annotations | default dict) (dig "ingress" "serviceAnnotations" dict $service)) | nindent 2 }}
spec:
  {{- include "kvarter.ipFamilies" $ | nindent 2 }}
  type: {{ $service.type | default "ClusterIP" }}
  selector: {{ toJson $selector }}
  ports: [{name: http, port: {{ $service.port }}, protocol: TCP}]
{{- if ($service.ingress | default dict).host }}
{{- $annotations := deepCopy ($service.ingress.annotations | default dict) }}
{{- if $isPortal }}{{ $annotations = merge $annotations (include "kvarter.portalAnnotations" $ | fromYaml) }}{{ end }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{ $metadata }}
  annotations: {{ toJson $annotations }}
spec:
  {{- include "kvarter.ingress" (merge (dict "service" (fromYaml $metadata).name "port" "http") $service.ingress) | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{ $metadata }}
spec:
  podSelector: {matchLabels: {{ toJson $labels }}}
  policyTypes: [Ingress]
  {{- with $rules }}
  ingress: {{ toJson . }}
  {{- end }}
{{- end }}

{{- /* The Jobs read the files of all parts. */}}
{{- $job := dict "isJob" true "sorts" $sorts "env" $edge.env }}
{{- $_ := set $job "secrets" (concat ($edge.secrets | default list) ($portal.secrets | default list) | uniq) }}
{{- $_ := set $job "volumes" (merge (dict) ($edge.volumes | default dict) ($portal.volumes | default dict)) }}
{{- $arguments := list "enrol" "--yes" "--profile=/etc/kvarter/cluster/client.toml" }}
{{- if $edge.prune }}{{ $arguments = append $arguments "--prune" }}{{ end }}
{{- with $edge.grace }}{{ $arguments = append $arguments (printf "--grace=%s" .) }}{{ end }}
{{- $profile := dict "configMap" (dict "name" $name "items" (list (dict "key" "client.toml" "path" "client.toml"))) }}
{{- $labels := dict "app.kubernetes.io/component" "caller" "app.kubernetes.io/name" "kvarter-edge-enrol" "app.kubernetes.io/instance" .Release.Name }}
{{- $enrol := include "kvarter.edgePod" (merge (dict "labels" $labels "arguments" $arguments "cluster" (list $profile $admin)) $job $common) }}
---
# Gives each part its client and roles. Not a hook: a restore can take longer than Helm waits, and `helm template` runs none. Kubernetes
# changes no Job that exists: one for other files has another name.
apiVersion: batch/v1
kind: Job
metadata: {{ include "kvarter.metadata" (dict "context" . "kind" "Job" "suffix" (printf "edge-enrol-%s" (print $enrol (toJson $files) | sha256sum | trunc 8)) "labels" (dict "app.kubernetes.io/component" "edge-enrol")) | nindent 2 }}
spec:
  backoffLimit: 20
  template:
    {{- $enrol | nindent 4 }}

{{- /* Argo CD would run the check before it has created the Secrets of the same application. */}}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "argocd.argoproj.io/hook" "Skip" }}
{{- $placeholders := dict "ca.crt" "-----BEGIN CERTIFICATE-----" }}
{{- range $sorts }}{{ $_ := set $placeholders (printf "%s.key" .) "a placeholder, which is never enrolled" }}{{ end }}
{{- $source := dict "name" (printf "%s-edge-check" $name) }}
{{- $check := dict "suffix" "edge-check" "arguments" (list "check" "--offline") "annotations" $hook "keys" (ternary (dict "configMap" $source) $keys (not $edge.keys)) }}
{{- $_ := set $check "cluster" (list (dict "configMap" $source)) }}
{{- $check = merge $check $job (pick $common "context" "files") }}
{{- include "kvarter.edgeFiles" $check }}
---
# The check runs before the authority and the keys exist, and calls nothing with these.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kvarter.metadata" (dict "context" . "suffix" "edge-check") | nindent 2 }}
  annotations: {{ toJson $hook }}
data: {{ toJson $placeholders }}
---
# A bad file fails the installation or the upgrade before anything has changed. The log names its lines.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "kvarter.metadata" (dict "context" . "kind" "Job" "suffix" "edge-check") | nindent 2 }}
  annotations: {{ merge (dict "helm.sh/hook-weight" "1" "helm.sh/hook-output-log-policy" "hook-failed") $hook | toJson }}
spec:
  backoffLimit: 0
  # One that failed stays for a day, to be looked at.
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "kvarter.edgePod" $check | nindent 4 }}
{{- end }}
