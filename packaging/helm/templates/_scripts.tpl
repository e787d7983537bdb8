{{/* The shell scripts that give each agent a token for its own node. */}}

{{/* A function that derives the token of a server from its name. The servers and the job have the management token; clients do not. */}}
{{- define "rollcall.serverToken" -}}
server_token() { echo "$MANAGEMENT_TOKEN $1" | sha256sum | sed -E 's/(.{8})(.{4})(.{4})(.{4})(.{12}).*/\1-\2-\3-\4-\5/'; }
{{- end }}

{{/*
Logs in with the token of the pod, in which Kubernetes names its node, and gives the result to the agent. Repeats that after half
of the token's lifetime, and when the servers no longer know it.
*/}}
{{- define "rollcall.loginLoop" -}}
api() { path=$1; shift; curl -sk -m 30 "$@" "https://127.0.0.1:8501/v1/$path"; }
log_in() {
  token=$(jq -R '{AuthMethod: "client-agents", BearerToken: .}' /consul/login/token | api acl/login -f -d @- | jq -r .SecretID)
  [ -n "$token" ] && api agent/token/agent -f -X PUT -H "X-Consul-Token: $recovery" -d "{\"Token\": \"$token\"}"
}
while :; do
  delay=0
  until log_in; do [ $delay = 30 ] || delay=$((delay + 1)); sleep $delay; done
  for minute in $(seq 720); do
    sleep 60
    [ "$(api acl/token/self -H "X-Consul-Token: $token" -o /dev/null -w '%{http_code}')" != 403 ] || break
  done
done &
{{- end }}

{{- define "rollcall.startScript" -}}
# The name of a node identity cannot contain dots.
node=$(echo "$NODE_NAME" | tr . -)
recovery=$(cat /proc/sys/kernel/random/uuid)
{{- if eq .role "server" }}
{{ include "rollcall.serverToken" . }}
agent=$(server_token "$node")
{{- else }}
{{ include "rollcall.loginLoop" . }}
{{- end }}
echo "$recovery" >/dev/shm/recovery-token
printf '%s' "$AGENT_CONFIG" | sed "s/@NODE@/$node/; s/@RECOVERY_TOKEN@/$recovery/; s/@AGENT_TOKEN@/$agent/" >/dev/shm/agent.json
exec consul agent -data-dir=/consul/data -config-dir=/consul/config -config-file=/dev/shm/agent.json
{{- end }}
