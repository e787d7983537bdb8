apiVersion: v2
name: rollcall
description: Servers and optional client agents of Rollcall, with TLS, ACLs and encrypted gossip
version: 1.3.0
appVersion: 1.3.0
kubeVersion: ">=1.26.0-0"
