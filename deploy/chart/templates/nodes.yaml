{{- define "kvarter.nodeTemplate" }}
{{- $name := include "kvarter.name" . }}
{{- $peer := include "kvarter.peer" . }}
{{- $zonesFrom := include "kvarter.zonesFrom" . }}
metadata:
  labels: {{ include "kvarter.selector" . | nindent 4 }}
  annotations: {settings: {{ sha256sum .Values.settings }}}
spec:
  serviceAccountName: {{ $name }}-nodes
  # Drills kill and pause a node from within its pod. As process 1, it would ignore these signals.
  shareProcessNamespace: true
  {{- if eq $zonesFrom "pod" }}
  automountServiceAccountToken: false
  {{- else }}
  initContainers:
  - name: zone
    args: [kubernetes, zone, /zone/zone]
    env:
    - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
    volumeMounts: [{name: {{ $zonesFrom }}-zone, mountPath: /zone}]
    resources: {{ toJson .Values.resources }}
  {{- end }}
  containers:
  - name: node
    args: [node, --config, /etc/kvarter/node.toml]
    env:
    {{- include "kvarter.location" . | nindent 4 }}
    {{- /* For imports and exports through `kubectl exec`. Their temporary files have no names. */}}
    - {name: TMPDIR, value: /data}
    - {name: KVARTER_NODE__NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: KVARTER_NODE__PEER__ADDRESS, value: $(KVARTER_NODE__NAME).{{ $peer }}:7401}
    - {name: KVARTER_NODE__API__ADDRESS, value: $(KVARTER_NODE__NAME).{{ $peer }}:7400}
    - {name: KVARTER_NODE__CLUSTER__JOIN, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: join}}}
    {{- /* The other ports take IPv4 and IPv6 too, unless `settings` has their `listen`. */}}
    - {name: KVARTER_DUAL_STACK, value: "true"}
    - {name: KVARTER_NODE__ADMIN__LISTEN, value: "{{ include "kvarter.allAddresses" . }}:7402"}
    {{- with (.Values.ingress | default dict).host }}
    - {name: KVARTER_NODE__PAGE__ADDRESS, value: "{{ . }}:443"}
    {{- end }}
    {{- with or (.Values.portal | default dict).host (dig "services" "portal" "ingress" "host" "" (.Values.edge | default dict)) }}
    - {name: KVARTER_NODE__PAGE__PORTAL_URL, value: "https://{{ . }}"}
    {{- end }}
    - {name: KVARTER_NODE__ACCESS__GRANTS, value: {{ include "kvarter.grants" . | quote }}}
    {{- if .Values.languages }}
    - {name: KVARTER_LANGUAGES, value: /languages}
    {{- end }}
    - {name: KVARTER_NODE__DATA_DIR, value: /data}
    - {name: KVARTER_NODE__ZONE_FILE, value: /zone/zone}
    - {name: KVARTER_NODE__TLS__CA, value: /etc/kvarter/ca.crt}
    - {name: KVARTER_NODE__TLS__CERTIFICATE, value: /etc/kvarter/node.crt}
    - {name: KVARTER_NODE__TLS__KEY, value: /etc/kvarter/node.key}
    - {name: KVARTER_PROFILE, value: /etc/kvarter/client.toml}
    - {name: KVARTER_NODE__CLUSTER__RESTORE_FROM, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: restoreFrom}}}
    - {name: KVARTER_NODE__CLUSTER__RESTORE_AT, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: restoreAt}}}
    - {name: KVARTER_NODE__CLUSTER__RESTORE_HOLDS_ORDERS, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: restoreHoldsOrders, optional: true}}}
    envFrom: [{secretRef: {name: {{ $name }}-backup, optional: true}}]
    ports:
    - {name: api, containerPort: 7400}
    - {name: page, containerPort: 7403}
    - {name: peers, containerPort: 7401}
    - {name: admin, containerPort: 7402}
    readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 2, failureThreshold: 1}
    # It fails while the node makes no progress. A node that starts passes it, and an overloaded one may answer late.
    livenessProbe: {httpGet: {path: /livez, port: admin}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6}
    resources: {{ toYaml .Values.resources | nindent 6 }}
    volumeMounts:
    - {name: data, mountPath: /data}
    - {name: settings, mountPath: /etc/kvarter, readOnly: true}
    - {name: {{ $zonesFrom }}-zone, mountPath: /zone, readOnly: true}
    {{- range $tag, $_ := .Values.languages }}
    - {name: language-{{ lower $tag }}, mountPath: /languages/{{ $tag }}, readOnly: true}
    {{- end }}
  volumes:
  {{- range $tag, $configMap := .Values.languages }}
  - {name: language-{{ lower $tag }}, configMap: {name: {{ quote $configMap }}, optional: true}}
  {{- end }}
  {{- if eq $zonesFrom "pod" }}
  - {name: pod-zone, downwardAPI: {items: [{path: zone, fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}]}}
  {{- else }}
  - {name: machine-zone, emptyDir: {}}
  {{- end }}
  - name: settings
    projected:
      defaultMode: 0440
      sources:
      - configMap: {name: {{ $name }}}
      - secret: {name: {{ $name }}-node, items: [{key: tls.crt, path: node.crt}, {key: tls.key, path: node.key}]}
      - secret: {name: {{ $name }}-oidc, optional: true}
      {{- include "kvarter.client" (dict "context" .) | nindent 6 }}
{{- end }}

{{- $name := include "kvarter.name" . }}
{{- $peer := include "kvarter.peer" . }}
{{- $zonesFrom := include "kvarter.zonesFrom" . }}
{{- include "kvarter.checkQuota" . }}
{{- include "kvarter.checkVolumes" (dict "context" . "name" $name "size" .Values.storage.size) }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{ include "kvarter.metadata" (dict "context" .) | nindent 2 }}
  annotations: {{ include "kvarter.restartMarks" . }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicaCount }}
  # A cluster forms when its first three nodes meet. Updates take one pod after the other, but may ignore one that is missing.
  podManagementPolicy: Parallel
  selector: {matchLabels: {{ include "kvarter.selector" . | fromYaml | toJson }}}
  template:
    {{- include "kvarter.nodePod" . | nindent 4 }}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ .Values.storage.size }}}}
      {{- with .Values.storage.class }}
      storageClassName: {{ . }}
      {{- end }}
---
apiVersion: {{ if .Capabilities.APIVersions.Has "policy/v1" }}policy/v1{{ else }}policy/v1beta1{{ end }}
kind: PodDisruptionBudget
metadata: {{ include "kvarter.metadata" (dict "context" .) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {{ include "kvarter.selector" . | fromYaml | toJson }}}
---
# For clients. Any node answers for the whole city.
apiVersion: v1
kind: Service
metadata: {{ include "kvarter.metadata" (dict "context" .) | nindent 2 }}
  {{- include "kvarter.annotations" (.Values.ingress | default dict).serviceAnnotations | nindent 2 }}
spec:
  {{- include "kvarter.ipFamilies" $ | nindent 2 }}
  selector: {{ include "kvarter.selector" . | nindent 4 }}
  ports: [{name: api, port: 7400, protocol: TCP}, {name: page, port: 7403, protocol: TCP, appProtocol: https}]
---
# Gives each node its host name, also while it is not ready: peers have to find it.
apiVersion: v1
kind: Service
metadata: {{ include "kvarter.metadata" (dict "context" . "suffix" "nodes") | nindent 2 }}
spec:
  {{- include "kvarter.ipFamilies" $ | nindent 2 }}
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "kvarter.selector" . | nindent 4 }}
  ports:
  - {name: api, port: 7400, protocol: TCP}
  - {name: peers, port: 7401, protocol: TCP}
  - {name: admin, port: 7402, protocol: TCP}
---
apiVersion: v1
kind: ConfigMap
metadata: {{ include "kvarter.metadata" (dict "context" .) | nindent 2 }}
data:
  node.toml: {{ .Values.settings | toJson }}
  # Read by nodes that have no cluster yet: the others need no new start when there are more nodes.
  {{- $addresses := list }}
  {{- range until (int .Values.replicaCount) }}{{ $addresses = append $addresses (printf "%s-%d.%s:7401" $name . $peer) }}{{ end }}
  join: {{ toJson $addresses | squote }}
  restoreFrom: {{ .Values.restore.from | quote }}
  restoreAt: {{ .Values.restore.at | quote }}
  {{- /* Only for a restore: earlier programs refuse the setting. */}}
  {{- if .Values.restore.from }}
  restoreHoldsOrders: {{ ne (toString .Values.restore.holdOrders) "false" | quote }}
  {{- end }}
  client.toml: |
    endpoints = ["{{ $name }}.{{ .Release.Namespace }}.svc:7400"]
    server_name = "{{ $name }}.{{ .Release.Namespace }}.svc"
    ca = "ca.crt"
    certificate = "client.crt"
    key = "client.key"
---
apiVersion: v1
kind: ServiceAccount
metadata: {{ include "kvarter.metadata" (dict "context" . "suffix" "nodes") | nindent 2 }}
  annotations: {{ merge (dict "kvarter/zones-from" $zonesFrom) (dig "annotations" dict (.Values.serviceAccount | default dict)) | toJson }}
{{- if and (eq $zonesFrom "machine") (dig "createRole" true (.Values.zones | default dict)) }}
---
# Lets a pod read the zone of its machine.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{ include "kvarter.metadata" (dict "context" . "suffix" (printf "%s-zone" .Release.Namespace)) | nindent 2 }}
rules: [{apiGroups: [""], resources: [nodes], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{ include "kvarter.metadata" (dict "context" . "suffix" (printf "%s-zone" .Release.Namespace)) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}-{{ .Release.Namespace }}-zone}
subjects: [{kind: ServiceAccount, name: {{ $name }}-nodes, namespace: {{ .Release.Namespace }}}]
{{- end }}
