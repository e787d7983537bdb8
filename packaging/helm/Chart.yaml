apiVersion: v2
name: rollcall
description: Rollcall servers and optional client agents, with TLS, ACLs and gossip encryption
version: 3.0.0
appVersion: 3.0.0
kubeVersion: ">=1.26.0-0"
