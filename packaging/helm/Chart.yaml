apiVersion: v2
name: rollcall
description: Rollcall servers and optional client agents, with TLS, ACLs and gossip encryption
version: 1.3.0
appVersion: 1.3.0
kubeVersion: ">=1.26.0-0"
