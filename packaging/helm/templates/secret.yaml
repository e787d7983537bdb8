{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "rollcall.labels" (dict "root" . "role" "server") | nindent 4 }}
  # The volumes of the servers outlive the release, and need the same key and tokens.
  annotations: { helm.sh/resource-policy: keep }
{{- with lookup "v1" "Secret" .Release.Namespace .Release.Name }}
data: {{ toJson .data }}
{{- else }}
{{- $days := 3650 }}
{{- $ca := genCA (print .Release.Name " CA") $days }}
data:
  ca.crt: {{ b64enc $ca.Cert }}
  {{- range $role, $services := dict "server" (list "" "-server") "client" (list "-client") }}
  {{- $names := list (printf "%s.%s.%s" $role $.Values.datacenter $.Values.domain) "localhost" }}
  {{- range $services }}
  {{- $short := print $.Release.Name . }}
  {{- $long := print $short "." $.Release.Namespace }}
  {{- $names = concat $names (list $short $long (print $long ".svc") (print $long ".svc.cluster.local")) }}
  {{- end }}
  {{- $pair := genSignedCert (first $names) (list "127.0.0.1") $names $days $ca }}
  {{ $role }}.crt: {{ b64enc $pair.Cert }}
  {{ $role }}.key: {{ b64enc $pair.Key }}
  {{- end }}
  gossip-key: {{ randBytes 32 | b64enc }}
  management-token: {{ uuidv4 | b64enc }}
  dns-token: {{ uuidv4 | b64enc }}
{{- end }}
{{- end }}
