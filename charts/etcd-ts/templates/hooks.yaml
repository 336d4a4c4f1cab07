{{- $name := include "etcd-ts.name" . }}
# Runs while the ConfigMap still has the old names. If all of them stay, it passes without a working cluster.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-leave
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # It must not remove members after Helm has given up, by default after five minutes.
  activeDeadlineSeconds: 240
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "etcd-ts.labels" . | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "etcd-ts.pod" . | nindent 6 }}
      containers:
        - name: leave
          command: [etcdctl, member, leave, $(OLD_NAMES), "--except={{ include "etcd-ts.memberNames" . }}"]
          env:
            - { name: OLD_NAMES, valueFrom: { configMapKeyRef: { name: {{ $name }}-members, key: names } } }
            - { name: ETCDCTL_ENDPOINTS, value: {{ include "etcd-ts.clientUrl" . | quote }} }
            {{- include "etcd-ts.ctlEnv" . | nindent 12 }}
          resources: {{ toJson .Values.jobResources }}
          {{- include "etcd-ts.container" . | nindent 10 }}
{{- if .Values.auth.secretName }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-auth
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 10
  template:
    metadata:
      labels: {{- include "etcd-ts.labels" . | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "etcd-ts.pod" . | nindent 6 }}
      containers:
        - name: auth
          command: [etcdctl, auth, enable, --set-up-root]
          env:
            - { name: ETCDCTL_ENDPOINTS, value: {{ include "etcd-ts.clientUrl" . | quote }} }
            {{- include "etcd-ts.ctlEnv" . | nindent 12 }}
          resources: {{ toJson .Values.jobResources }}
          {{- include "etcd-ts.container" . | nindent 10 }}
{{- end }}
