{{- define "rollcall.tokensPod" -}}
metadata:
  labels: {{- include "rollcall.labels" (dict "root" . "role" "tokens") | nindent 4 }}
spec:
  {{- include "rollcall.pod" . | nindent 2 }}
  restartPolicy: OnFailure
  nodeSelector: {{ toJson .Values.servers.nodeSelector }}
  tolerations: {{ toJson .Values.servers.tolerations }}
  containers:
    - name: tokens
      {{- include "rollcall.container" . | nindent 6 }}
      args:
        - sh
        - -ec
        - |
          until rollcall acl token read -self >/dev/null; do sleep 1; done
          create() {
            CONSUL_HTTP_TOKEN=$2 rollcall acl token read -self >/dev/null 2>&1 && return
            rollcall acl policy read -name="$1" >/dev/null 2>&1 || rollcall acl policy create -name="$1" -rules="$3"
            rollcall acl token create -description="$1" -policy-name="$1" -secret="$2" >/dev/null
          }
          create agents "$AGENT_TOKEN" 'node_prefix "" { policy = "write" } service_prefix "" { policy = "read" }'
          create dns "$DNS_TOKEN" 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" } query_prefix "" { policy = "read" }'
      env:
        {{- $keys := dict "CONSUL_HTTP_TOKEN" "management-token" "AGENT_TOKEN" "agent-token" "DNS_TOKEN" "dns-token" }}
        {{- include "rollcall.secretVariables" (dict "root" . "keys" $keys) | indent 8 }}
        {{- include "rollcall.commandVariables" (dict "root" . "role" "server" "host" (print .Release.Name "-server." .Release.Namespace ".svc")) | nindent 8 }}
      resources:
        requests: { cpu: 50m, memory: 64Mi }
        limits: { memory: 256Mi }
      volumeMounts:
        - { name: tls, mountPath: /consul/tls, readOnly: true }
  volumes:
    - name: tls
      secret:
        secretName: {{ include "rollcall.secret" . | quote }}
        items: [{ key: ca.crt, path: ca.crt }]
{{- end }}
{{- $pod := include "rollcall.tokensPod" . -}}
# Creates the tokens that the agents already have in their configuration, unless they exist.
apiVersion: batch/v1
kind: Job
metadata:
  # The pod of a Job cannot be changed, so another pod needs another name.
  name: {{ .Release.Name }}-tokens-{{ sha256sum $pod | trunc 6 }}
  labels: {{- include "rollcall.labels" (dict "root" . "role" "tokens") | nindent 4 }}
spec:
  template: {{- $pod | nindent 4 }}
