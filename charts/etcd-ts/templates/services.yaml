{{- $name := include "etcd-ts.name" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
spec:
  selector: {{- include "etcd-ts.memberLabels" . | nindent 4 }}
  ports:
    - { name: client, port: 2379 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "etcd-ts.memberLabels" . | nindent 4 }}
spec:
  clusterIP: None
  # Members must find each other to become ready.
  publishNotReadyAddresses: true
  selector: {{- include "etcd-ts.memberLabels" . | nindent 4 }}
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
