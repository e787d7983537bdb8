{{- if .Values.clients.enabled }}
{{- if semverCompare "<1.30.0-0" .Capabilities.KubeVersion.Version }}
{{- fail "clients.enabled needs Kubernetes 1.30, whose tokens name the node of a pod. With helm template, pass --kube-version." }}
{{- end }}
{{- $labels := include "rollcall.labels" (dict "root" . "role" "client") }}
{{- $reviewer := print .Release.Name "-reviewer" -}}
# The identity with which client agents log in. It has no permissions in Kubernetes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}-client
  labels: {{- $labels | nindent 4 }}
---
# The identity with which servers verify these logins.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $reviewer }}
  labels: {{- $labels | nindent 4 }}
---
# Kubernetes adds a token that does not expire.
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: {{ $reviewer }}
  labels: {{- $labels | nindent 4 }}
  annotations: { kubernetes.io/service-account.name: {{ $reviewer }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Namespace }}:{{ $reviewer }}
  labels: {{- $labels | nindent 4 }}
rules:
  - { apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create] }
  - { apiGroups: [""], resources: [serviceaccounts], resourceNames: [{{ .Release.Name }}-client], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ .Release.Namespace }}:{{ $reviewer }}
  labels: {{- $labels | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "{{ .Release.Namespace }}:{{ $reviewer }}" }
subjects: [{ kind: ServiceAccount, name: {{ $reviewer }}, namespace: {{ .Release.Namespace | quote }} }]
{{- end }}
