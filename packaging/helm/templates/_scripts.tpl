{{/* The shell scripts that give each agent a token for its own node. */}}

{{/* A function that derives the token of a server from its name. The servers and the pod for the tokens have the management token; clients do not. */}}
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
# Kubernetes replaces no variables in a value from a Secret.
config=$(jq -nr 'reduce (env | keys[]) as $name (env.AGENT_CONFIG; split("$" + "(" + $name + ")") | join(env[$name]))')
printf '%s' "$config" | sed "s/@NODE@/$node/; s/@RECOVERY_TOKEN@/$recovery/; s/@AGENT_TOKEN@/$agent/" >/dev/shm/agent.json
exec consul agent -data-dir=/consul/data -config-dir=/consul/config -config-file=/dev/shm/agent.json
{{- end }}

{{/* Creates what the servers lack, every 10 seconds. It reads with curl, which needs far less processor time than a command. */}}
{{- define "rollcall.tokensScript" -}}
{{ include "rollcall.serverToken" . }}
# api PATH [TOKEN]. The token is not an argument of curl, because all users of the node can read arguments.
api() {
  echo "X-Consul-Token: ${2-$MANAGEMENT_TOKEN}" | curl -fsS -m 10 -H @- --cacert "$CONSUL_CACERT" \
    --connect-to "::${CONSUL_HTTP_ADDR#https://}" "https://$CONSUL_TLS_SERVER_NAME/v1/$1"
}
has_token() { api acl/token/self "$1" >/dev/null 2>&1; }
# create SECRET FLAG... An empty policy records that the secret has had a token, so that a deleted token stays deleted.
# A restore replaces the policy together with the token, so a backup that has neither gets both.
create() {
  secret=$1; shift
  mark=helm-chart-created-$(echo "$secret" | sha256sum | cut -c-32)
  if has_token "$secret"; then
    api "acl/policy/name/$mark" >/dev/null 2>&1 && return
    # A restore may just have removed both. With only the policy, the token would count as deleted.
    has_token "$secret" || return
  else
    # Unlike the request for one policy, this one fails only if it has no answer.
    policies=$(api acl/policies)
    if echo "$policies" | grep -qF "$mark"; then
      echo "A deleted token is not created again: $*. Change the Secret, or run: rollcall acl policy delete -name=$mark" >&2
      missing=1
      return
    fi
    rollcall acl token create -secret="$secret" "$@" >/dev/null
    echo "Created a token: $*"
  fi
  rollcall acl policy create -name="$mark" -description="Keeps the Helm chart from creating a deleted token again: $*" >/dev/null
}
set_up() {
  missing=0
  autopilot=$(api operator/autopilot/configuration)
  {{- /* A server whose pod is being replaced keeps its vote. Only the first leader would store this setting from its configuration. */}}
  {{- $quorum := dig "autopilot" "min_quorum" .Values.servers.replicas .Values.servers.config }}
  echo "$autopilot" | grep -q '"MinQuorum":{{ $quorum }}\b' || rollcall operator autopilot set-config -min-quorum={{ $quorum }}
  {{- if dig "acl" "enabled" true .Values.servers.config }}
  {{- /* A restored backup can have a policy `dns` with other rules, which the token must not get. So the policy has a name that only the chart uses. */}}
  has_token "$DNS_TOKEN" || api acl/policy/name/helm-chart-dns >/dev/null 2>&1 || rollcall acl policy create -name=helm-chart-dns \
    -rules='node_prefix "" { policy = "read" } service_prefix "" { policy = "read" } query_prefix "" { policy = "read" }'
  create "$DNS_TOKEN" -description=dns -policy-name=helm-chart-dns
  {{- range until (int .Values.servers.replicas) }}
  {{- $node := print $.Release.Name "-server-" . }}
  create "$(server_token {{ $node }})" -description='Agent {{ $node }}' -node-identity={{ $node }}:{{ $.Values.datacenter }}
  {{- end }}
  {{- if .Values.clients.enabled }}
  # The backup of another installation has the token of another reviewer, and can have a rule for another namespace.
  method=$(api acl/auth-method/client-agents 2>/dev/null) && action=update || action='create -type=kubernetes'
  if ! echo "$method" | grep -qFf /consul/reviewer/token; then
    rollcall acl auth-method $action -name=client-agents -max-token-ttl=24h -kubernetes-host=https://kubernetes.default.svc \
      -kubernetes-ca-cert=@/consul/reviewer/ca.crt -kubernetes-service-account-jwt="$(cat /consul/reviewer/token)" >/dev/null
    echo "Stored the auth method client-agents"
  fi
  selector='serviceaccount.namespace == "{{ .Release.Namespace }}" and serviceaccount.name == "{{ .Release.Name }}-client"'
  rules=$(api 'acl/binding-rules?authmethod=client-agents')
  echo "$rules" | jq -e --arg selector "$selector" 'any(.Selector == $selector)' >/dev/null ||
    rollcall acl binding-rule create -method=client-agents -bind-type=node -bind-name='${node.name}' -selector="$selector"
  {{- end }}
  {{- end }}
  return $missing
}
while :; do
  # As the condition of an `if`, the function would continue after an error.
  (set -e; set_up)
  if [ $? = 0 ]; then touch /dev/shm/ready; sleep 10; else rm -f /dev/shm/ready; sleep 2; fi
done
{{- end }}
