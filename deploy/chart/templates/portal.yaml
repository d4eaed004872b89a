{{- /* `helm upgrade --reuse-values` knows no values that are newer than the installed chart. */}}
{{- $portal := .Values.portal | default dict }}
{{- if $portal.host }}
{{- $name := printf "%s-portal" (include "kvarter.name" .) }}
{{- $metadata := include "kvarter.metadata" (dict "context" . "suffix" "portal") | nindent 2 }}
{{- $labels := dict "app.kubernetes.io/name" "kvarter-portal" "app.kubernetes.io/instance" .Release.Name }}
{{- $proxies := $portal.trustedProxies | default list | join "," | required "portal.trustedProxies needs the addresses of the ingress controller, e.g. {10.42.0.0/16}: otherwise all visitors share the limits of one" }}
{{- $host := include "kvarter.allAddresses" . }}
{{- $command := list "kvarter" "portal" (printf "--listen=%s:8080" $host) (printf "--admin-listen=%s:8081" $host) }}
{{- $command = append $command (printf "--public-url=https://%s" $portal.host) }}
{{- $command = append $command (printf "--trusted-proxy=%s" $proxies) }}
{{- $command = append $command (printf "--photos=%s" (include "kvarter.portalStore" .)) }}
{{- $command = concat $command ($portal.arguments | default list) }}
{{- $container := dict "resources" ($portal.resources | default (dict "limits" (dict "memory" "512Mi"))) }}
{{- $_ := set $container "ports" (list (dict "name" "http" "containerPort" 8080) (dict "name" "admin" "containerPort" 8081)) }}
{{- /* Not the public port, which a flood fills. Not /readyz: without the cluster, the portal still shows what it last read. */}}
{{- $_ := set $container "readinessProbe" (dict "httpGet" (dict "path" "/livez" "port" "admin") "periodSeconds" 5 "timeoutSeconds" 3) }}
{{- $pod := dict "context" . "group" "portal" "program" "portal" "command" $command "labels" $labels "restart" "Always" "secret" $name "secrets" $portal.secrets "container" $container }}
{{- if not $portal.photos }}
{{- $_ := set $pod "claim" $name }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{ $metadata }}
  # No backup has the keys of open votes.
  annotations: {helm.sh/resource-policy: keep}
spec:
  {{- include "kvarter.claim" (dict "context" $ "name" $name "size" .Values.storage.size) | nindent 2 }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{ $metadata }}
spec:
  {{- if $portal.photos }}
  replicas: 2
  strategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 0}}
  {{- else }}
  # Only one machine at a time can mount the volume.
  replicas: 1
  strategy: {type: Recreate}
  {{- end }}
  selector: {matchLabels: {{ toJson $labels }}}
  template:
    {{- include "kvarter.caller" $pod | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata: {{ $metadata }}
  {{- include "kvarter.annotations" ($portal.ingress | default dict).serviceAnnotations | nindent 2 }}
spec:
  {{- include "kvarter.ipFamilies" $ | nindent 2 }}
  selector: {{ toJson $labels }}
  ports: [{name: http, port: 8080, protocol: TCP, appProtocol: http}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{ $metadata }}
spec:
  podSelector: {matchLabels: {{ toJson $labels }}}
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: http}]
  - {ports: [{port: admin}], from: {{ toJson .Values.allowed.monitoring }}}
---
{{- $ingress := $portal.ingress | default dict }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{ $metadata }}
  # By default, ingress-nginx refuses photos of more than 1 MB, and logs the secrets in links.
  annotations: {{ merge (dict) ($ingress.annotations | default dict) (include "kvarter.portalAnnotations" . | fromYaml) | toJson }}
spec:
  {{- include "kvarter.ingress" (merge (dict "host" $portal.host "service" $name "port" "http") $ingress) | nindent 2 }}
{{- end }}
