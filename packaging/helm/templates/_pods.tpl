{{/* The parts that all pods share. `role` is "server", "client" or "tokens"; `root` is the chart's context. */}}

{{- define "rollcall.secret" -}}
{{ .Values.existingSecret | default .Release.Name }}
{{- end }}

{{- define "rollcall.labels" -}}
app.kubernetes.io/name: rollcall
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
app.kubernetes.io/component: {{ .role }}
{{- end }}

{{/* The fields of a pod that the profile "restricted" of the Pod Security Standards needs. */}}
{{- define "rollcall.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .root.Values.imagePullSecrets }}
securityContext:
  runAsNonRoot: true
  runAsUser: 100
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
  {{- if eq .role "server" }}
  {{- /* Lets the group of the agent ping external nodes without a capability. */}}
  sysctls: [{ name: net.ipv4.ping_group_range, value: 1000 1000 }]
  {{- end }}
{{- end }}

{{- define "rollcall.image" -}}
{{ .Values.image | default (print "rollcall:" .Chart.AppVersion) | quote }}
{{- end }}

{{- define "rollcall.container" -}}
image: {{ include "rollcall.image" . }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Variables from the Secret; `keys` maps their names to its keys. */}}
{{- define "rollcall.secretVariables" -}}
{{- range $name, $key := .keys }}
- name: {{ $name }}
  valueFrom:
    secretKeyRef: { name: {{ include "rollcall.secret" $.root | quote }}, key: {{ $key }} }
{{- end }}
{{- end }}

{{/* Variables that connect commands to the agent of this `role` at `host`. */}}
{{- define "rollcall.commandVariables" -}}
- { name: CONSUL_HTTP_ADDR, value: "https://{{ .host }}:8501" }
- { name: CONSUL_CACERT, value: /consul/tls/ca.crt }
- { name: CONSUL_TLS_SERVER_NAME, value: "{{ .role }}.{{ .root.Values.datacenter }}.{{ .root.Values.domain }}" }
{{- end }}

{{/* The configuration of an agent. The start script replaces @NAME@, and $(NAME) with the value of a variable. */}}
{{- define "rollcall.config" -}}
{{- $values := .root.Values -}}
datacenter: {{ $values.datacenter | quote }}
domain: {{ $values.domain | quote }}
node_name: "@NODE@"
bind_addr: $(POD_IP)
client_addr: $(POD_IP) 127.0.0.1
ports: { http: -1, https: 8501, grpc_tls: 8503 }
retry_join: [{{ .root.Release.Name }}-server.{{ .root.Release.Namespace }}.svc]
retry_interval: 2s
encrypt: $(GOSSIP_KEY)
connect: { enabled: true }
tls:
  defaults:
    ca_file: /consul/tls/ca.crt
    cert_file: /consul/tls/{{ .role }}.crt
    key_file: /consul/tls/{{ .role }}.key
    verify_outgoing: true
  internal_rpc: { verify_incoming: true, verify_server_hostname: true }
telemetry: { prometheus_retention_time: 60s, disable_hostname: true, service_health: true }
audit:
  enabled: true
  sink:
    file: { path: /consul/data/audit/audit.json, rotate_bytes: 10000000, rotate_max_files: 19 }
acl:
  enabled: true
  default_policy: deny
  {{- /* A reload must not remove the token of the login. */}}
  enable_token_persistence: {{ eq .role "client" }}
  tokens:
    agent_recovery: "@RECOVERY_TOKEN@"
    dns: $(DNS_TOKEN)
{{- if eq .role "server" }}
    agent: "@AGENT_TOKEN@"
    initial_management: $(MANAGEMENT_TOKEN)
server: true
bootstrap_expect: {{ $values.servers.replicas }}
ui_config: { enabled: true }
external_check_targets: []
{{- if not (dig "backup" "s3" "" $values.servers.config) }}
{{- /* With the default memory, 12 backups of a full cluster use up to 3 GiB of the volume. */}}
backup: { path: /consul/data/backups, retain: 12 }
{{- end }}
{{- else }}
dns_config: { use_cache: true }
cache: { persist: 24h }
{{- end }}
{{- end }}

{{/* The configuration with the settings of the values, as JSON. */}}
{{- define "rollcall.mergedConfig" -}}
{{ mergeOverwrite (include "rollcall.config" . | fromYaml) .values.config | toJson }}
{{- end }}

{{/* The pod template of an agent; `values` are those of its role. */}}
{{- define "rollcall.agent" -}}
{{- $isServer := eq .role "server" }}
{{- $keys := dict "GOSSIP_KEY" "gossip-key" "DNS_TOKEN" "dns-token" }}
{{- if $isServer }}{{ $_ := set $keys "MANAGEMENT_TOKEN" "management-token" }}{{ end -}}
metadata:
  labels: {{- include "rollcall.labels" . | nindent 4 }}
  {{- /* Kubernetes replaces no pod when a Secret changes. */}}
  {{- $checksum := dict }}
  {{- if .values.config }}{{ $checksum = dict "checksum/config" (include "rollcall.mergedConfig" . | sha256sum) }}{{ end }}
  annotations: {{ merge $checksum (.values.podAnnotations | default dict) | toJson }}
spec:
  {{- include "rollcall.pod" . | nindent 2 }}
  {{- if not $isServer }}
  serviceAccountName: {{ .root.Release.Name }}-client
  {{- end }}
  nodeSelector: {{ toJson .values.nodeSelector }}
  tolerations: {{ toJson .values.tolerations }}
  {{- if $isServer }}
  topologySpreadConstraints:
    {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
    - topologyKey: {{ . }}
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "rollcall.labels" $ | nindent 10 }}
    {{- end }}
  {{- end }}
  {{- if hasPrefix "/" (default "" .values.dataHostPath) }}
  {{- /* Kubernetes creates the directory for root, and applies no fsGroup to a directory of the node. */}}
  initContainers:
    - name: own-data
      image: {{ include "rollcall.image" .root }}
      command: [chown, "100:1000", /consul/data]
      securityContext:
        runAsNonRoot: false
        runAsUser: 0
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL], add: [CHOWN] }
      resources: {{ toJson .values.resources }}
      volumeMounts: [{ name: data, mountPath: /consul/data }]
  {{- end }}
  containers:
    - name: rollcall
      {{- include "rollcall.container" .root | nindent 6 }}
      args:
        - sh
        - -ec
        - |
          {{- include "rollcall.startScript" . | nindent 10 }}
      env:
        - name: POD_IP
          valueFrom: { fieldRef: { fieldPath: status.podIP } }
        - name: NODE_NAME
          valueFrom: { fieldRef: { fieldPath: {{ ternary "metadata.name" "spec.nodeName" $isServer }} } }
        {{- include "rollcall.secretVariables" (dict "root" .root "keys" $keys) | indent 8 }}
        {{- include "rollcall.commandVariables" (dict "root" .root "role" .role "host" "127.0.0.1") | nindent 8 }}
        - name: AGENT_CONFIG
          {{- if .values.config }}
          valueFrom:
            secretKeyRef: { name: {{ .root.Release.Name }}-{{ .role }}-config, key: agent.json }
          {{- else }}
          value: {{ include "rollcall.mergedConfig" . | quote }}
          {{- end }}
      ports:
        - { name: https, containerPort: 8501 }
        - { name: grpc, containerPort: 8503 }
        - { name: dns-tcp, containerPort: 8600 }
        - { name: dns-udp, containerPort: 8600, protocol: UDP }
      {{- /* The path / needs neither a token nor a leader. A server can need minutes to read its log; the other probes start after this one. */}}
      startupProbe:
        httpGet: { scheme: HTTPS, port: https, path: / }
        periodSeconds: 2
        timeoutSeconds: 10
        failureThreshold: 300
      livenessProbe:
        httpGet: { scheme: HTTPS, port: https, path: / }
        timeoutSeconds: 10
        failureThreshold: 6
      {{- /* A server that is not ready counts against the disruption budget. */}}
      readinessProbe:
        httpGet: { scheme: HTTPS, port: https, path: /v1/agent/ready }
        periodSeconds: 3
        timeoutSeconds: 3
      resources: {{ toJson .values.resources }}
      volumeMounts:
        - { name: data, mountPath: /consul/data }
        - { name: tls, mountPath: /consul/tls, readOnly: true }
        {{- if not $isServer }}
        - { name: login, mountPath: /consul/login, readOnly: true }
        {{- end }}
  volumes:
    - name: tls
      secret:
        secretName: {{ include "rollcall.secret" .root | quote }}
        defaultMode: 0440
        items:
          {{- range list "ca.crt" (print .role ".crt") (print .role ".key") }}
          - { key: {{ . }}, path: {{ . }} }
          {{- end }}
    {{- if not $isServer }}
    - name: data
      {{- if hasPrefix "/" .values.dataHostPath }}
      hostPath: { path: {{ quote .values.dataHostPath }}, type: DirectoryOrCreate }
      {{- else }}
      emptyDir: {}
      {{- end }}
    - name: login
      projected:
        sources: [{ serviceAccountToken: { path: token } }]
    {{- end }}
{{- end }}
