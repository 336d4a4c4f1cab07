# docs/operations/helm.md explains these values.
replicaCount: 3
image:
  repository: etcd-ts
  tag: '' # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []
extraArgs: [] # such as --auto-compaction-retention=1h
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
siteLabel: '' # a label of the pods, such as topology.kubernetes.io/zone
clusterDomain: cluster.local
fullnameOverride: '' # set at installation

persistence:
  size: 8Gi
  whenScaled: Retain # or Delete, with which `kubectl scale --replicas=0` deletes all data
  storageClass: '' # default: the cluster's

# Set secretName or issuerRef, at installation.
tls:
  secretName: '' # with tls.crt, tls.key and ca.crt
  issuerRef: {} # of cert-manager
  clientCertAuth: true

auth:
  secretName: ''
  secretKey: password # of root
  allowAnonymous: false # true permits an installation with neither secretName nor client certificates

monitoring:
  serviceMonitor: false
  alerts: false
  labels: {} # by which Prometheus selects both

backup:
  claimName: '' # an existing PersistentVolumeClaim
  schedule: '0 * * * *'
  keepDays: 7

restore:
  from: '' # a file in backup.claimName, an absolute path in a pod, or "members"
  replaceCluster: '' # the ID of the cluster whose data is set aside

networkPolicy:
  enabled: true
  clients: [] # who may use port 2379; default: the pods of this namespace
  metrics: [] # who may use port 2381; default: all pods

resources:
  requests: { cpu: 100m, memory: 256Mi }
jobResources:
  requests: { cpu: 50m, memory: 128Mi }
antiAffinity: required # or preferred, which lets members share a node
nodeSelector: {}
tolerations: []
priorityClassName: ''
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
