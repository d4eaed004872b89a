{{- /* The parts of one sort share a key, from which their tokens are derived. */}}
{{- define "kvarter.edgeSorts" -}}
connect publish notifier portal archive backup
{{- end }}

{{- /* The Secret with these keys, if the chart has to create it. */}}
{{- define "kvarter.edgeOwnKeys" -}}
{{- $edge := .Values.edge | default dict }}
{{- if and $edge.config (not $edge.keys) }}{{ include "kvarter.name" . }}-edge-keys{{ end }}
{{- end }}

{{- /* Whether edge.toml has the header of this `table`. Helm before 3.17 cannot parse TOML. */}}
{{- define "kvarter.edgeHas" -}}
{{- $config := (.context.Values.edge | default dict).config | default "" }}
{{- if regexMatch (printf `(?m)^\s*\[\s*%s\s*\]` (regexQuoteMeta .table)) $config }}yes{{ end }}
{{- end }}

{{- /* Fails if the portal relies on something that only the pods of the other parts have. */}}
{{- define "kvarter.checkPortalApart" -}}
{{- $edge := .Values.edge }}
{{- $portal := $edge.portal | default dict }}
{{- $config := regexReplaceAll `(?m)^\s*#.*$` $edge.config "" }}
{{- $table := regexFind `(?ms)^\s*\[\s*portal\s*\].*?(^\s*\[|\z)` $config }}
{{- $mail := regexFind `(?ms)^\s*\[\s*mail_server\s*\].*?(^\s*\[|\z)` $config }}
{{- $oauth := regexFind `(?ms)^\s*\[\s*mail_server\s*\.\s*oauth\s*\].*?(^\s*\[|\z)` $config }}
{{- $photos := regexFind `(?m)^\s*photos\s*=.*` $table }}
{{- $servers := regexFind `(?m)^\s*servers\s*=\s*(\[[^\]]*\]|.*)` $table }}
{{- $steps := list }}
{{- if and (contains "://" $photos) $edge.env (not $portal.env) }}
{{- $steps = append $steps "name a Secret with the variables of its store in edge.portal.env" }}
{{- end }}
{{- range $path, $_ := $edge.volumes }}
{{- if and (contains $path $photos) (not $portal.volumes) }}{{ $steps = append $steps "name the claim of its store in edge.portal.volumes" }}{{ end }}
{{- end }}
{{- if and (contains "secrets/" (print $table $mail $oauth)) (not $portal.secrets) }}
{{- $steps = append $steps "name a Secret with only its own files in edge.portal.secrets" }}
{{- end }}
{{- if and $servers (not (contains "-portal-" $servers)) }}
{{- $steps = append $steps "first move its store to a bucket or a shared claim and remove its `servers`, or set edge.portal.apart=false" }}
{{- end }}
{{- with $steps }}
{{- fail (printf "the portal runs in pods of its own, so %s. See \"Portal\" in deploy/README.md" (join ", and " .)) }}
{{- end }}
{{- end }}

{{- /* The name of the volume for a directory of `edge.files`, and the end of its ConfigMap's name. */}}
{{- define "kvarter.edgeDirectory" -}}
files{{ if ne . "." }}-{{ sha256sum . | trunc 8 }}{{ end }}
{{- end }}

{{- /* A ConfigMap for each directory of `files`, with names that begin with `suffix`, and with `annotations`. */}}
{{- define "kvarter.edgeFiles" }}
{{- range $directory, $entries := .files }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kvarter.metadata" (dict "context" $.context "suffix" (printf "%s-%s" $.suffix (include "kvarter.edgeDirectory" $directory))) | nindent 2 }}
  {{- with $.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
data: {{ toJson $entries }}
{{- end }}
{{- end }}

{{- /* A pod that runs `kvarter edge` with `arguments`. It has the `files` of "kvarter.edgeFiles" with that `suffix`, and in
secrets/ the entries of `secrets` and the keys of `sorts`. `keys` is the source of those, and `cluster` has the sources of the authority's
certificate. Optional: the Secret `env`, claims by their paths in `volumes`, `isJob`, `labels`, `spread`, and further fields of the `container`.

It names no file of `edge.files` and no entry of `secrets`, so that a change of these restarts no pod. */}}
{{- define "kvarter.edgePod" -}}
{{- $template := printf "metadata: %s\nspec: %s" (pick . "labels" | toJson) (include "kvarter.edgeSpec" . | nindent 2) }}
{{- include "kvarter.pod" (dict "context" .context "group" (ternary "edge" "tasks" (not .isJob)) "spread" .spread "template" $template) }}
{{- end }}

{{- define "kvarter.edgeSpec" -}}
{{- $values := .context.Values }}
{{- $name := include "kvarter.name" .context }}
automountServiceAccountToken: false
restartPolicy: {{ if .isJob }}Never{{ else }}Always{{ end }}
containers:
- name: edge
  args: {{ prepend .arguments "edge" | toJson }}
  env:
  - {name: KVARTER_EDGE_ENDPOINT, value: "{{ $name }}.{{ .context.Release.Namespace }}.svc:7400"}
  - {name: KVARTER_EDGE_CA, value: /etc/kvarter/cluster/ca.crt}
  - {name: STATE_DIRECTORY, value: /var/lib/kvarter-edge}
  - {name: NO_COLOR, value: "1"}
  {{- include "kvarter.location" .context | nindent 2 }}
  {{- if $values.languages }}
  - {name: KVARTER_LANGUAGES, value: /languages}
  {{- end }}
  {{- with .env }}
  envFrom: [{secretRef: {name: {{ quote . }}}}]
  {{- end }}
  {{- with .container }}{{ toYaml . | nindent 2 }}{{ end }}
  volumeMounts:
  - {name: state, mountPath: /var/lib/kvarter-edge}
  - {name: cluster, mountPath: /etc/kvarter/cluster, readOnly: true}
  {{- range $directory, $_ := .files }}
  - {name: {{ include "kvarter.edgeDirectory" $directory }}, mountPath: {{ printf "/etc/kvarter/edge/%s" $directory | clean }}, readOnly: true}
  {{- end }}
  - {name: secrets, mountPath: /etc/kvarter/edge/secrets, readOnly: true}
  {{- range $path, $claim := .volumes }}
  - {name: shared-{{ sha256sum $claim | trunc 8 }}, mountPath: {{ quote $path }}}
  {{- end }}
  {{- range $tag, $_ := $values.languages }}
  - {name: language-{{ lower $tag }}, mountPath: /languages/{{ $tag }}, readOnly: true}
  {{- end }}
volumes:
{{- if .isJob }}
- {name: state, emptyDir: {}}
{{- end }}
- {name: cluster, projected: {defaultMode: 0440, sources: {{ toJson .cluster }}}}
{{- range $directory, $_ := .files }}
{{- $volume := include "kvarter.edgeDirectory" $directory }}
- {name: {{ $volume }}, configMap: {name: {{ $name }}-{{ $.suffix }}-{{ $volume }}}}
{{- end }}
- name: secrets
  projected:
    defaultMode: 0440
    sources:
    {{- /* Optional, so that the program starts, and names the line that needs a missing file. */}}
    {{- range .secrets }}
    - secret: {name: {{ quote . }}, optional: true}
    {{- end }}
    {{- /* Last, so that every pod has the same keys, whichever entries its Secrets have. */}}
    {{- $items := list }}
    {{- range .sorts }}{{ $items = append $items (dict "key" (printf "%s.key" .) "path" (printf "%s.key" .)) }}{{ end }}
    {{- range $kind, $source := .keys }}
    - {{ $kind }}: {{ merge (dict "items" $items) $source | toJson }}
    {{- end }}
{{- range $claim := values (.volumes | default dict) | uniq | sortAlpha }}
- {name: shared-{{ sha256sum $claim | trunc 8 }}, persistentVolumeClaim: {claimName: {{ quote $claim }}}}
{{- end }}
{{- range $tag, $configMap := $values.languages }}
- {name: language-{{ lower $tag }}, configMap: {name: {{ quote $configMap }}, optional: true}}
{{- end }}
{{- end }}
