{{- $name := include "etcd-ts.name" . }}
{{- if .Values.tls.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
spec:
  secretName: {{ include "etcd-ts.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  privateKey: { algorithm: ECDSA }
  usages: [digital signature, server auth, client auth]
  dnsNames:
    - "*.{{ include "etcd-ts.memberDomain" . }}"
    - {{ include "etcd-ts.clientHost" . }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}
{{- end }}
