{{/* With "-backup", the name must fit the 52 characters of a CronJob. */}}
{{- define "etcd-ts.name" -}}
{{ .Values.fullnameOverride | default (contains "etcd" .Release.Name | ternary .Release.Name (print .Release.Name "-etcd")) | trunc 45 | trimSuffix "-" }}
{{- end }}

{{- define "etcd-ts.labels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "etcd-ts.memberLabels" -}}
{{ include "etcd-ts.labels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* Empty without TLS. */}}
{{- define "etcd-ts.tlsSecret" -}}
{{ .Values.tls.secretName | default (empty .Values.tls.issuerRef | ternary "" (print (include "etcd-ts.name" .) "-tls")) }}
{{- end }}

{{/* Empty if clients need a password or a certificate. */}}
{{- define "etcd-ts.isAnonymous" -}}
{{ if not (or .Values.auth.secretName (and (include "etcd-ts.tlsSecret" .) .Values.tls.clientCertAuth)) }}true{{ end }}
{{- end }}

{{- define "etcd-ts.scheme" -}}
http{{ if include "etcd-ts.tlsSecret" . }}s{{ end }}
{{- end }}

{{- define "etcd-ts.clientHost" -}}
{{ include "etcd-ts.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "etcd-ts.clientUrl" -}}
{{ include "etcd-ts.scheme" . }}://{{ include "etcd-ts.clientHost" . }}:2379
{{- end }}

{{- define "etcd-ts.memberDomain" -}}
{{ include "etcd-ts.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "etcd-ts.memberNames" -}}
{{ range until (int .Values.replicaCount) }}{{ if . }},{{ end }}{{ include "etcd-ts.name" $ }}-{{ . }}{{ end }}
{{- end }}

{{- define "etcd-ts.password" -}}
secretKeyRef: { name: {{ quote .Values.auth.secretName }}, key: {{ quote .Values.auth.secretKey }}{{ if .isHook }}, optional: true{{ end }} }
{{- end }}

{{/* What all pods share. It ends with the volumes, so that the caller can add some. */}}
{{- define "etcd-ts.pod" -}}
automountServiceAccountToken: false
# A Service named etcd would set variables that look like flags.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
volumes:
  - { name: tmp, emptyDir: {} }
  {{- with include "etcd-ts.tlsSecret" . }}
  - { name: tls, secret: { secretName: {{ quote . }}{{ if $.isHook }}, optional: true{{ end }} } }
  {{- end }}
{{- end }}

{{/* What all containers share. It ends with the mounts, so that the caller can add some. */}}
{{- define "etcd-ts.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: { drop: [ALL] }
volumeMounts:
  - { name: tmp, mountPath: /tmp }
  {{- if include "etcd-ts.tlsSecret" . }}
  - { name: tls, mountPath: /etc/etcd/tls, readOnly: true }
  {{- end }}
{{- end }}

{{/* The variables with which etcdctl authenticates as root. */}}
{{- define "etcd-ts.ctlEnv" -}}
- { name: ETCDCTL_DIAL_TIMEOUT, value: 1m }
{{- if include "etcd-ts.tlsSecret" . }}
- { name: ETCDCTL_CACERT, value: /etc/etcd/tls/ca.crt }
- { name: ETCDCTL_CERT, value: /etc/etcd/tls/tls.crt }
- { name: ETCDCTL_KEY, value: /etc/etcd/tls/tls.key }
{{- end }}
{{- if .Values.auth.secretName }}
- { name: ETCDCTL_USER, value: root }
- { name: ETCDCTL_PASSWORD, valueFrom: { {{ include "etcd-ts.password" . }} } }
{{- end }}
{{- end }}
