# See docs/deploy/kubernetes.md for installation steps.

# The Rollcall image, in a registry your cluster can reach. Defaults to rollcall:VERSION.
image: ""
imagePullSecrets: []

datacenter: dc1
domain: consul

# An existing Secret with the certificates, tokens and gossip key. If empty, the chart generates one on first install.
existingSecret: ""

servers:
  replicas: 3
  storage: 10Gi
  # Defaults to the cluster's default storage class.
  storageClassName: ""
  # An agent derives its memory budget and storage quota from the memory limit.
  resources:
    requests: { cpu: 250m, memory: 1Gi }
    limits: { memory: 1Gi }
  # Agent settings that override the chart's defaults. See docs/reference/configuration.md.
  # To upload encrypted backups: `{ backup: { s3: "s3://bucket/folder", public_keys: [age1…] } }`.
  config: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# Runs a client agent on every node. Pods reach their local agent through the NAME-client Service. Requires Kubernetes 1.30 or later.
clients:
  enabled: false
  # A host directory for the agent's data, such as /var/lib/rollcall-client. The namespace must allow privileged pods.
  # Required. With "none", the agent loses its registered services whenever its pod is replaced.
  dataHostPath: ""
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  config: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# Restricts ports 8300 to 8302 to this release's agents. Requires a network plugin that enforces NetworkPolicies.
networkPolicy:
  enabled: true
  # Additional agents to allow, such as those on VMs or in other datacenters: `[{ ipBlock: { cidr: 10.1.0.0/16 } }]`.
  agents: []
  # Sources allowed to reach HTTPS, gRPC and DNS, in the same format. If empty, all sources are allowed.
  callers: []
  # IPv4 ranges that agents must not reach, such as your cloud's metadata service: `[169.254.169.254/32]`.
  blockedRanges: []

dns:
  # A fixed IP for the NAME-dns Service, so that CoreDNS has a stable address to forward to.
  clusterIP: ""
