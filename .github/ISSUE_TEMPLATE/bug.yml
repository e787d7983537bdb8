name: Bug
description: Rollcall fails, or behaves differently from its documentation or from Consul.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Report a vulnerability privately, as SECURITY.md describes. Remove tokens, gossip keys and private keys from all that you paste.
        Never attach a snapshot or a data directory: they contain all secrets of the cluster.
  - type: textarea
    id: behavior
    attributes:
      label: What happened, and what did you expect?
      description: If Consul behaves differently, add its version and its response.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: Commands and configuration. If possible, start with `rollcall agent -dev`.
    validations:
      required: true
  - type: textarea
    id: cluster
    attributes:
      label: Version and cluster
      description: The output of `rollcall version`; the system and the kind of installation; the numbers of servers and clients; whether you use ACLs and TLS.
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: Those of the agent and of the leader. `rollcall monitor -log-level=debug` shows more.
      render: text
