{{- $name := include "etcd-ts.name" . }}
{{- if .Values.backup.claimName }}
{{- /* The claim may hold other backups. A scheduled pod is named NAME-backup-MINUTE-, cut to 58 characters, plus five random ones. */}}
{{- $pod := print (print $name "-backup-########-" | trunc 58 | replace "#" "[0-9]") (repeat 5 "[a-z0-9]") }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A stuck backup would block all later ones.
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels: {{- include "etcd-ts.labels" . | nindent 12 }}
        spec:
          restartPolicy: Never
          {{- include "etcd-ts.pod" . | nindent 10 }}
            - { name: backups, persistentVolumeClaim: { claimName: {{ quote .Values.backup.claimName }} } }
          # Old snapshots are deleted only after a new one has been saved.
          initContainers:
            - name: save
              command: [etcdctl, snapshot, save, /backups/$(POD_NAME).db]
              env:
                - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
                - { name: ETCDCTL_ENDPOINTS, value: {{ include "etcd-ts.clientUrl" . | quote }} }
                {{- include "etcd-ts.ctlEnv" . | nindent 16 }}
              resources: {{ toJson .Values.jobResources }}
              {{- include "etcd-ts.container" . | nindent 14 }}
                - { name: backups, mountPath: /backups }
          containers:
            - name: prune
              command: [find, /backups, -maxdepth, "1", -name, "{{ $pod }}.db*", -mmin, "+{{ mul .Values.backup.keepDays 1440 }}", -delete]
              resources: {{ toJson .Values.jobResources }}
              {{- include "etcd-ts.container" . | nindent 14 }}
                - { name: backups, mountPath: /backups }
{{- end }}
