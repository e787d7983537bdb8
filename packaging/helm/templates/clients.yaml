{{- if .Values.clients.enabled }}
{{- if not .Values.clients.dataHostPath }}
{{- fail "clients.enabled needs clients.dataHostPath, or every upgrade deletes the services that are registered with the client agents. Set it to a directory such as /var/lib/rollcall-client, or to none if your apps register again by themselves." }}
{{- end }}
{{- $client := dict "root" . "role" "client" "values" .Values.clients -}}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-client
  labels: {{- include "rollcall.labels" $client | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "rollcall.labels" $client | nindent 6 }}
  template: {{- include "rollcall.agent" $client | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-client
  labels: {{- include "rollcall.labels" $client | nindent 4 }}
spec:
  # A service must update its checks at the agent that has its registration.
  internalTrafficPolicy: Local
  # An agent without a leader still accepts registrations, and answers from its cache.
  publishNotReadyAddresses: true
  selector: {{- include "rollcall.labels" $client | nindent 4 }}
  ports:
    - { name: https, port: 8501 }
    - { name: grpc, port: 8503 }
    - { name: dns-tcp, port: 53, targetPort: dns-tcp }
    - { name: dns-udp, port: 53, targetPort: dns-udp, protocol: UDP }
{{- end }}
