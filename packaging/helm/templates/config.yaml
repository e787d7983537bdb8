{{- /* The settings of the values can have tokens and webhook URLs, which the readers of a pod must not see. */}}
{{- range $role, $values := dict "server" .Values.servers "client" .Values.clients }}
{{- if and $values.config (or (eq $role "server") $values.enabled) }}
{{- $agent := dict "root" $ "role" $role "values" $values }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Release.Name }}-{{ $role }}-config
  labels: {{- include "rollcall.labels" $agent | nindent 4 }}
stringData:
  agent.json: {{ include "rollcall.mergedConfig" $agent | quote }}
{{- end }}
{{- end }}
