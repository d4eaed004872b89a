{{- $name := include "kvarter.name" . }}
{{- $hosts := list }}
{{- $addresses := list }}
{{- range splitList " " (include "kvarter.hosts" .) }}
{{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $hosts = append $hosts . }}{{ end }}
{{- end }}
{{- if include "kvarter.certManager" . }}
# An authority of the release's own, which signs itself, and everybody's certificates.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{ include "kvarter.metadata" (dict "context" . "suffix" "root") | nindent 2 }}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{ include "kvarter.metadata" (dict "context" . "suffix" "authority") | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $name }} authority
  duration: 87600h
  # With the same key, the copies of ca.crt that clients have outlast a renewal.
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}
  secretName: {{ $name }}-authority
  issuerRef: {name: {{ $name }}-root}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{ include "kvarter.metadata" (dict "context" .) | nindent 2 }}
spec: {ca: {secretName: {{ $name }}-authority}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{ include "kvarter.metadata" (dict "context" . "suffix" "node") | nindent 2 }}
spec:
  commonName: node:*
  dnsNames: {{ toJson $hosts }}
  {{- with $addresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, encoding: PKCS8, rotationPolicy: Always}
  secretName: {{ $name }}-node
  issuerRef: {name: {{ $name }}}
{{- range splitList " " (include "kvarter.clients" .) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{ include "kvarter.metadata" (dict "context" $ "suffix" (printf "client-%s" .)) | nindent 2 }}
spec:
  commonName: client:{{ . }}
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, encoding: PKCS8, rotationPolicy: Always}
  secretName: {{ $name }}-client-{{ . }}
  issuerRef: {name: {{ $name }}}
{{- end }}
{{- end }}
