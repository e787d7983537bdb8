{{- $policy := .Values.networkPolicy }}
{{- range $role, $values := dict "server" .Values.servers "client" .Values.clients }}
{{- if and $policy.enabled (or (eq $role "server") $values.enabled) }}
{{- $agent := dict "root" $ "role" $role "values" $values }}
{{- $ports := (include "rollcall.mergedConfig" $agent | fromJson).ports }}
{{- $ports = mergeOverwrite (dict "dns" 8600) $ports }}
{{- $release := dict "podSelector" (dict "matchLabels" (omit (include "rollcall.labels" $agent | fromYaml) "app.kubernetes.io/component")) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-{{ $role }}
  labels: {{- include "rollcall.labels" $agent | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "rollcall.labels" $agent | nindent 6 }}
  policyTypes: [Ingress{{ if $policy.blockedRanges }}, Egress{{ end }}]
  ingress:
    - from: {{ prepend $policy.agents $release | toJson }}
    - ports:
        {{- range $name, $port := pick $ports "http" "https" "grpc" "grpc_tls" "dns" }}
        {{- if gt (int $port) 0 }}
        - { port: {{ int $port }} }
        {{- if eq $name "dns" }}
        - { port: {{ int $port }}, protocol: UDP }
        {{- end }}
        {{- end }}
        {{- end }}
      {{- with $policy.callers }}
      from: {{ toJson . }}
      {{- end }}
  {{- with $policy.blockedRanges }}
  egress:
    - to:
        - namespaceSelector: {}
        - ipBlock: { cidr: 0.0.0.0/0, except: {{ toJson . }} }
  {{- end }}
{{- end }}
{{- end }}
