# Required: where to store the backups: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, azblob://CONTAINER/PREFIX, or
# https://HOST/BUCKET/PREFIX for another S3 server.
# An absolute path is a folder that exists on the nodes, and needs node or sharedFolder. On network storage, use a
# folder below the mount point: then no agent starts before the storage is mounted.
archive: ""
# Required: the public keys (age or SSH) to encrypt for. Create one with: kubectl etcd keygen -f archive-key.txt
recipients: []
# Keys that you have removed from recipients or nodeFiles.recipients. The archive records its keys, and loses one only if it
# is listed here. Keep their private keys: the earlier backups still need them.
droppedRecipients: []
# Let a new signing key, or a recipient that was dropped earlier, become one of the archive's keys. Set it for one upgrade.
admitKeys: false
# Store everything as plain text, including every Secret, instead of using recipients.
noEncryption: false

# Where etcd is hidden, as on EKS, GKE and AKS: run one pod that records all objects through the API server, for undo. That is
# no backup of etcd. Its role can read every Secret. It needs a bucket, and uses none of the values for etcd and the nodes.
throughAPI: false
# With throughAPI: the types that are not recorded, as kubectl api-resources names them, such as [secrets]. They add to
# those that the archive leaves out so far; "none" among them starts a new list.
leaveOut: []

# Each agent also stores its node's /etc/kubernetes, encrypted: the CA keys, the encryption keys and the manifests.
# They are needed to rebuild the cluster when its machines are gone. Whoever has the bucket and the private key is then
# an administrator of the cluster, and the agents can read the CA keys.
nodeFiles:
  # true or false. By default, helm install turns it on for kubeadm's main etcd, unless noEncryption is set, and helm
  # upgrade keeps what the release has. helm template and Argo CD can't tell new agents from old ones, so they need this value.
  enabled: null
  # Public keys to encrypt these files for, instead of recipients.
  recipients: []
  # Folders outside /etc/kubernetes with files that the control plane needs, such as its encryption config.
  # kubectl etcd agent status names the files that an agent can't see.
  folders: []

# The UID of the namespace kube-system, which tells clusters apart. The agents read it from etcd, and refuse another.
# Set it only for an etcd other than main, with helm template or Argo CD:
# kubectl get namespace kube-system -o jsonpath='{.metadata.uid}'
clusterUID: ""
# The cluster's name in your kubeconfig. It is used only for the default of archiveName.
clusterName: kubernetes
# The archive's name in the store; each cluster needs its own. Default: clusterName, "-", and the first 8 characters of
# the cluster's UID. helm template and Argo CD can't read that, and take clusterName alone.
archiveName: ""

# The image that contains kubectl-etcd. Default: that of this chart's release, by digest.
image: ""
# Secrets with the login for the image's registry, such as [{name: registry}].
imagePullSecrets: []

# Time between full backups, at least 5m.
every: 30m
# Longest time that a change waits before it is stored, at least 1s.
flush: 10s
# Time between two proofs, which read the backup back and compare it with etcd: at least 5m. 0 turns them off.
proveEvery: 24h
# Disk space on the node for changes that wait for the store.
spoolMax: 1GiB
# Maximum speed of a full backup, in bytes per second, such as 20MB. 0 means no limit.
rate: 0

# The archive records its retention rules, and the agents keep whatever those or the values of keep do. To let a lower value
# of keep replace the archive's, list its rule here, such as keep-daily or max-size.
droppedRules: []
# What to keep. The rules add up, also to the defaults within: 48h and daily: 14, and only 0 ends one. maxSize alone keeps
# everything that fits.
keep:
  # Every change for this time, in hours or days, such as 48h or 14d.
  within: null
  # The last N full backups, and every change since.
  last: null
  # One full backup per hour, day, week or month, for N of them.
  hourly: null
  daily: null
  weekly: null
  monthly: null
  # Delete the oldest backups once the archive exceeds this size, such as 100GiB.
  maxSize: ""
  # true deletes nothing. Only false ends that.
  all: null

# An existing Secret with the store's credentials, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
existingSecret: ""
# Required: an existing Secret with the key to sign backups with, in its field sign-key, and that key's public half, by
# which readers recognize the agents' backups. This creates the Secret, and prints both values:
# kubectl etcd agent sign-key s3://BUCKET/PREFIX
signKeySecret: ""
trustedWriter: ""
# false does without both. Whoever can write to the store can then forge a backup.
sign: true
# The service account for workload identity. It needs no permissions in Kubernetes.
serviceAccount:
  # Its name. With create, the default is the release's name.
  name: ""
  create: false
  # With create: its annotations, such as eks.amazonaws.com/role-arn.
  annotations: {}
# The certificates of the store's private CA, as PEM: --set-file storeCA=ca.crt
storeCA: ""
# Resolve names through the cluster's DNS, not the node's. Use it only if the store is a Service.
# It is always on if the host in archive is NAME.NAMESPACE.svc.
clusterDNS: false

# Run only one agent, and defrag, on this control plane node. The backup stops when that node fails.
node: ""
# The folder in archive is the same network storage on every control plane node.
sharedFolder: false
# The pods run on the nodes with the role control-plane, master or etcd. Narrow that down if some of them lack the files
# in etcd. With the files of k3s or RKE2, only the role etcd counts.
nodeSelector: {}
# A required nodeAffinity replaces the choice by role.
affinity: {}
# By default the pods tolerate every taint, so that they stay on a node that has trouble.
tolerations: []
# Default: system-node-critical for the agents, and system-cluster-critical for defrag.
priorityClassName: ""
resources:
  requests: {cpu: 50m, memory: 128Mi}
  limits: {memory: 1Gi}

# Additions to the agents' pods, for example HTTPS_PROXY, or the token for a workload identity. defrag doesn't get them.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
podLabels: {}
podAnnotations: {}

# The port on each node's loopback address where the agent answers probes and kubectl etcd agent status.
agentPort: 9978

# How an agent reaches etcd. The defaults are kubeadm's; README.md has the values for other distributions.
etcd:
  # The etcd's name in the archive. For a second etcd, such as events, install a second release with other ports.
  name: main
  # localhost means 127.0.0.1 or ::1, whichever etcd listens on. The member's certificate must have this host.
  # If the members listen on neither, or run on other hosts, list their URLs with commas between them.
  endpoint: https://localhost:2379
  # Files on the node. In a file's name, {node} stands for the node's name.
  ca: /etc/kubernetes/pki/etcd/ca.crt
  cert: /etc/kubernetes/pki/etcd/healthcheck-client.crt
  key: /etc/kubernetes/pki/etcd/healthcheck-client.key

# A CronJob that runs kubectl etcd defrag --auto. Most runs find nothing to do.
defrag:
  enabled: false
  # In the time zone of the controller-manager.
  schedule: 17 3 * * 0
  # Longest pause of a member: half of the time that its liveness probe allows.
  maxPause: 40s
  # The flags of kubectl etcd defrag with the same names. Empty means the flag's default.
  minFree: ""
  minFragmentation: ""
  minQuotaUsage: ""
  diskSpeed: ""
  settle: ""

# Be paged without Prometheus: the URL of a check at a service such as healthchecks.io or Uptime Kuma. The writer calls it
# every 30 seconds while the backup is current and proven. The chart puts it into a Secret.
heartbeatURL: ""
# An existing Secret with that URL in its field url, instead of heartbeatURL. Use it if your values are in Git.
heartbeatSecret: ""

# Serve Prometheus metrics on this port of each node, on all its addresses and without a login.
metrics:
  # podMonitor turns this on too.
  enabled: false
  port: 9979
# A PodMonitor, for the Prometheus Operator.
podMonitor:
  enabled: false
  # The labels that your Prometheus selects, such as release: kube-prometheus-stack.
  labels: {}
  # Time between scrapes, at most 1m.
  interval: 30s
# The alerts, as a PrometheusRule. docs/monitoring.md says what to do for each.
prometheusRule:
  enabled: false
  # The labels that your Prometheus selects.
  labels: {}
  # More labels on every alert, for routing.
  alertLabels: {}
# A Grafana dashboard, as a ConfigMap.
dashboard:
  enabled: false
  # The labels that Grafana's sidecar selects.
  labels:
    grafana_dashboard: "1"
  # Default: the release's namespace.
  namespace: ""
