apiVersion: v2
name: rollcall
description: Rollcall servers and optional client agents, with TLS, ACLs and gossip encryption
version: 4.0.0
appVersion: 4.0.0
kubeVersion: ">=1.26.0-0"
