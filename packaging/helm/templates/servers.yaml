{{- $backup := .Values.servers.config.backup | default dict }}
{{- if and $backup.s3 (not $backup.public_keys) (ne (toString $backup.encrypt) "false") }}
{{- fail "servers.config.backup.s3 needs servers.config.backup.public_keys, because backups contain the management token. Create a key with age-keygen, and keep its secret outside this Kubernetes cluster. To upload unencrypted backups, set servers.config.backup.encrypt to false." }}
{{- end }}
{{- $server := dict "root" . "role" "server" "values" .Values.servers -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-server
  labels: {{- include "rollcall.labels" $server | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-server
  replicas: {{ .Values.servers.replicas }}
  # No server is ready before a majority runs.
  podManagementPolicy: Parallel
  # Time for a restarted server to catch up, before an update stops the next one.
  minReadySeconds: 20
  selector:
    matchLabels: {{- include "rollcall.labels" $server | nindent 6 }}
  template: {{- include "rollcall.agent" $server | nindent 4 }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.servers.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: { requests: { storage: {{ quote .Values.servers.storage }} } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-server
  labels: {{- include "rollcall.labels" $server | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "rollcall.labels" $server | nindent 6 }}
---
# Agents join the addresses of this name. It lists servers without a leader too: they must find each other to elect one.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-server
  labels: {{- include "rollcall.labels" $server | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "rollcall.labels" $server | nindent 4 }}
  ports:
    - { name: https, port: 8501 }
    - { name: grpc, port: 8503 }
---
# The HTTP API and the web UI.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "rollcall.labels" $server | nindent 4 }}
spec:
  selector: {{- include "rollcall.labels" $server | nindent 4 }}
  ports:
    - { name: https, port: 8501 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-dns
  labels: {{- include "rollcall.labels" $server | nindent 4 }}
spec:
  {{- with .Values.dns.clusterIP }}
  clusterIP: {{ quote . }}
  {{- end }}
  selector: {{- include "rollcall.labels" $server | nindent 4 }}
  ports:
    - { name: dns-tcp, port: 53, targetPort: dns-tcp }
    - { name: dns-udp, port: 53, targetPort: dns-udp, protocol: UDP }
