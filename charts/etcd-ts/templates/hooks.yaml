{{- $name := include "etcd-ts.name" . }}
{{- $hook := dict "isHook" true "Values" .Values "Release" .Release }}
# Runs while the ConfigMap still has the old names. If all of them stay, it passes without a working cluster.
# Argo CD also runs it before the first installation, when neither the ConfigMap nor the secrets need exist.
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
      {{- include "etcd-ts.pod" $hook | nindent 6 }}
      containers:
        - name: leave
          command: [sh, -c, 'test -z "$OLD_NAMES" || exec etcdctl member leave "$OLD_NAMES" --except={{ include "etcd-ts.memberNames" . }}']
          env:
            - { name: OLD_NAMES, valueFrom: { configMapKeyRef: { name: {{ $name }}-members, key: names, optional: true } } }
            - { name: ETCDCTL_ENDPOINTS, value: {{ include "etcd-ts.clientUrl" . | quote }} }
            {{- include "etcd-ts.ctlEnv" $hook | nindent 12 }}
          resources: {{ toJson .Values.jobResources }}
          {{- include "etcd-ts.container" . | nindent 10 }}
