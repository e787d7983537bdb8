# docs/deploy/kubernetes.md explains the installation.

# The image of the release, in a registry that the cluster can reach. Default: rollcall:VERSION.
image: ""
imagePullSecrets: []

datacenter: dc1
domain: consul

# An existing Secret with the certificates, tokens and gossip key. Default: the chart creates one at the first installation.
existingSecret: ""

servers:
  replicas: 3
  storage: 10Gi
  # Default: the default class of the cluster.
  storageClassName: ""
  # An agent derives its memory budget and storage quota from the memory limit.
  resources:
    requests: { cpu: 250m, memory: 1Gi }
    limits: { memory: 1Gi }
  # Keys of docs/reference/configuration.md. They override those of the chart.
  config: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# A client agent on each node. Pods reach the one of their own node at the Service NAME-client. Needs Kubernetes 1.30.
clients:
  enabled: false
  # A directory on each node for the data of its agent, such as /var/lib/rollcall-client. The namespace must allow privileged pods.
  # Default: the data is in the pod, so each replacement of the pod deletes the services that are registered with its agent.
  dataHostPath: ""
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  config: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# Only the agents of this release reach the ports 8300 to 8302. The cluster's network plugin must enforce such policies.
networkPolicy:
  enabled: true
  # Further agents, such as those on machines or in other datacenters: `[{ ipBlock: { cidr: 10.1.0.0/16 } }]`.
  agents: []
  # The sources that reach HTTPS, gRPC and DNS, in the same format. Default: all.
  callers: []
  # IPv4 ranges that agents must not reach, such as the metadata service of a cloud: `[169.254.169.254/32]`.
  blockedRanges: []

dns:
  # A fixed address for the Service NAME-dns, to which CoreDNS can forward the domain.
  clusterIP: ""
