/**
 * How the comparisons of the HTTP API and of the commands recognize the differences between Consul
 * 1.16.4 and Rollcall, whose texts are in src/cli/migrate/differences/api.ts. A comparison fails
 * for any other difference, and for a pattern that matches none.
 */
import type { API } from "../../src/cli/migrate/differences/api.ts";

interface Patterns {
  /**
   * Match the lines of test/interop/consul-1.16/api-comparison/: `setup request | read | part:
   * Consul → Rollcall`.
   */
  readonly http?: readonly RegExp[];
  /**
   * Match the lines of the transcripts in src/cli/testdata that are not compared: `command => out|
   * text`.
   */
  readonly commands?: readonly RegExp[];
}

const PATTERNS: Readonly<Record<keyof typeof API, Patterns>> = {
  "later-fields": {
    http: [
      /status: 400 .*unknown field \\"(Ports|DestinationPort|AI|TemplatedPolicies|BindVars)\\"/,
      /body: .*unknown field \\"Ports\\".* → "Validation failed/,
      /Definition\.SessionName: missing/,
      /status: 400 .*invalid config key \\"\S*(ECDHCurves|ValidateClusters|MaxRequestHeadersKB|DisableAutoHostRewrite|CaseInsensitive|Contains|IgnoreCase)\\"/,
      /status: 400 .*invalid config key \\"\S*(Consecutive(5xx|GatewayFailure)|UseSNI|HTTP\.Incoming)\\"/,
      /unknown field \\"(Contains|IgnoreCase)\\"/,
      /(api-gateway|(http|tcp)-route).* invalid config key \\"\S*(TLS|SDS|Defaults?|Override|Limits|Invert|JWT|Ext(Authz|Proc)|(Retry|Timeout)Filter|ResponseFilters)\\".* → /,
      /\/v1\/config with (the zero values of )?file-system-certificate/,
      /\/agent\/token\/dns.* status: 404/,
      /^only Rollcall has \w+ \/v1\/(acl\/templated-|(ex|im)ported-services)/,
    ],
  },
  "own-features": {
    http: [
      /^only Rollcall has \w+ \/(debug\/pprof|v1\/(openapi|history|usage\/|agent\/(ready|top|drain|cluster)|watch\/|connect\/(troubleshoot|intentions\/restore)|acl\/(explain|record|restore|oidc)))/,
      /^only Rollcall has \w+ \/v1\/(operator\/(replication|verify|backup|storage|reports|notify|features|top)|internal\/(ui\/(summary|agent)|hidden-readers))/,
      /\/v1\/(kv|health)\/.* with (explain|count|versions|fence|ttl)=/,
      /x-rollcall-fence: missing/,
      /(Tags\.(ft_en|ft_hp|ft_pv|rollcall|quota|cluster|epoch)|Config\.(RollcallVersion|BindAddr)): missing/,
      /^only Rollcall has PUT .*transfer-leader|transfer-leader .* headers\.allow/,
    ],
    commands: [
      /^members .*detailed => out\| n1/,
      /^info.* => out\| \t(condition|data_age) = /,
      /^(version|info).* => out\|\s+("?Rollcall|rollcall:|release = )/,
    ],
  },
  "first-output": {
    http: [/^defaults PUT \/v1\/agent\/check\/fail\/x with note=x .* body\.\*\.Output: "" → "x"$/],
  },
  "lenient-requests": {
    http: [
      /must be set for a Connect native service/,
      /check\/register .* status: 400 .*unknown field \\"CheckID\\"/,
      /(ns|[Pp]artition|Namespace)=(default|"") .* status: 400 /,
    ],
    commands: [/^acl set-agent-token master /, /^services register native2\.hcl /],
  },
  "refused-fields": {
    http: [
      /→ (500 )?"Rollcall does not support .*: remove it from the config entry"$/,
      /\/v1\/config with (the zero values of )?sameness-group/,
      /DestinationPeer="x" .*Upstreams\.\*\.Config: missing/,
      /PeerName="x" .* status: .* → 400 /,
    ],
  },
  "federation-states": {
    http: [/^\w+ GET \/v1\/internal\/federation-state/],
  },
  "internal-endpoints": {
    http: [/^\w+ GET \/v1\/internal\/ui\/(gateway-|service-topology)/],
  },
  "ignored-parameters": {
    http: [
      /with TxnOp\..* body\.Results\.\S+: (missing|""|0) →/,
      /health\/(connect|ingress)\/web with (tag|peer)=/,
      /→ (400 )?".*cannot specify a peer here"$/,
      /with TxnOp\S+\.Proxy\.\S+ .* status: 200 .* → 409 .*(upstream|expose\.paths)/,
      /(exact\S* with Intention.\w+NS="x") .* status: 200 .* → 400 /,
      /(Namespace|Partition|SamenessGroup)="x" .* → (400 )?".*(unknown field|Consul Enterprise feature)/,
      /with (dc|datacenter)=none .* → .*(No path to datacenter|its own datacenter)/,
      /register .*EnvoyExtensions.* body\S+EnvoyExtensions: missing/,
    ],
    commands: [
      /^(acl \w+ create|acl bootstrap|config (write|delete)|intention (create|delete)|operator usage instances) -datacenter=/,
      /^(watch -token|login -token-file)=none /,
    ],
  },
  "hidden-names": {
    http: [
      /^acl GET \/v1\/agent\/(health\/)?service\/.* status: 40[34] /,
      /→ "Permission denied.* on \\"<hidden>\\"/,
      /^acl .* headers\.x-consul-results-filtered-by-acls: missing → "true"/,
      /^acl PUT \/v1\/txn with the body (Service get|Check get|a missing key) as .* status/,
      /^acl GET \S+\/WEB as weak/,
    ],
  },
  "foreign-identities": {
    http: [/authorize with the body foreign/],
  },
  undocumented: {
    http: [
      /gateway-services\/ingress.*ServiceKind: "service" → missing/,
      /body\.ExpirationTime: "0001-/,
      /GET \/v1\/agent\/\S*service.* body\S*TaggedAddresses: {"consul-virtual"|Failover\.Targets: \[\] → null/,
    ],
  },
  "query-headers": {
    http: [
      /GET \/v1\/health\/.* with (cached|index)=.* headers\.x-consul-query-backend/,
      /(pem=true|\/v1\/acl\/|\/intentions\/|\/v1\/peering\/).* headers\.x-consul-(index|knownleader|lastcontact|query-backend): missing/,
    ],
  },
  "agent-self": {
    http: [/\/v1\/agent\/self.* body\.(DebugConfig|Stats|xDS|Config\.BuildDate)/],
    commands: [
      /^GET .* => out\| DebugConfig\.Logging\.LogLevel/,
      /^info.* => out\| \t(goroutines = |version = go)/,
    ],
  },
  "error-texts": {
    http: [
      /as weak .* status: (400|500) .* → 403 /,
      /^acl .* body: "Permission denied(: token with AccessorID '' .*)?" → "Permission denied: /,
      /txn with the body KV (delete-tree|none) as weak/,
      /unknown CA provider|Type should be one of/,
      /EnvoyExtensions\.0\.Arguments=\{\} .* body: .*missing Script value.* → .*missing Script value/,
      /agent\/checks with filter=\(/,
      /metrics-proxy\/.*[Pp]artition=x .* status: 404 .* → 400 /,
      /(catalog\/datacenters|peerings|peering\/other) with \S+=x /,
      /POST \/v1\/peering\/.* (body: "PeerName is required|status: 500 "failed to decode token)/,
      /force-leave\/n1 with wan=/,
      / body\S*: ".*(object is missing a value for this index|object missing primary index)/,
      /\/v1\/config with \S+\.(Name=""|Overrides\.0={}|Failover\.x={}|Failover\.x\.\w+=\S+) .* body: "/,
      /\/v1\/config with the body '\[\]'/,
      /unknown field \\"Namespace\\"" → /,
      /\/v1\/connect\/intentions\S* with (the body '|Intention\.(\w+NS="x"|DestinationName=""|Permissions\.0\.JWT)).* (status: [45]\d\d .* → [45]|body: ")/,
      /\/v1\/connect\/intentions\/ .* status: 40\d .* → 400 /,
    ],
    commands: [
      /-(ca-file|ca-path|client-cert|token-file)=none.* => err\|.*none/,
      /^(agent -dev -raft-protocol|operator raft transfer-leader|snapshot save missing|tls cert create -server -key=corp).* => err\|/,
      /^connect (proxy -service=api -(upstream=db|listen=\S+|register)|envoy .*(pipe-bootstrap|binary=missing).*) => (out|err)\|/,
      /^(acl token update .* -append-\S+ -(policy|role|service|node)-\S+|intention create (-file field\.json|a\/b\/c\/d y)) => err\|/,
      /^(config write syntax\.hcl|validate syn\.hcl.*|intention create -file bad\.json) => err\|/,
      / => err\|.*(unconvertible type|Failed to join|\/v1\/agent\/token\/|No node found with name|interval must be longer|\* (Port or Sock|Proxy.Dest))/,
    ],
  },
  faults: {
    http: [
      /^acl GET \/v1\/agent\/connect\/ca\/leaf\/.* → 403 /,
      /catalog\/\w+\/web with merge-central-config= .* body\.\*\.(Address|Datacenter|ID|NodeMeta): (""|null)/,
      /(Service|Service\.Service)={} .* status: 200 .*object missing primary index/,
      /Connect\.SidecarService={} .*SidecarService: .* → missing/,
      /MaximumRingSize=7 /,
      /acl\/(roles|tokens) with (policy|role)=x .* status: 500/,
      /raft\/configuration.* body\.Index: 0/,
      /\| status: 0 /,
      /(body\.KnownLeader|headers\.x-consul-knownleader): "?false"? → "?true/,
      /\/v1\/txn .* body\.Index: 0/,
      /as unknown .* status: (404|500) .* → 403 "ACL not found"/,
    ],
    commands: [
      /^acl \S+ delete .*-token=(none|4444).* => err\|/,
      /^acl token read -id=\S+ -self => (exit|out|err\| Error)/,
      /^acl policy delete .* => err\|.* 500 /,
      /^(intention create -replace -allow b l7|troubleshoot ports) =>/,
    ],
  },
  "token-update": {
    commands: [
      /^acl token update -id=\S+0001 .* => out\| (Service Identities| +web \(Datacenters)/,
      /^acl token update .* -append-service-identity=web:dc2 => out\| (Node Identities| +<node)/,
      /^acl token update .* (-merge-policies -append-policy-name=p1|-description=Only) => out\| (\w+ Identities| +<node| +\w+ \(Datacenter)/,
    ],
  },
  "unused-input": {
    commands: [
      /^services register (-id=x web\.json|-port=80 web\.json|both\.json|nosvc\.hcl) =>/,
      /^services deregister (noname\.hcl|nosvc\.hcl|both\.json) =>/,
      /^services register full\.json => err\| Warning/,
      /^kv import .*"unknown".* =>|^kv get -keys im => out\| im7/,
    ],
  },
  "refused-flags": {
    commands: [
      /^(login .* -aws-|connect proxy -pprof-addr).* => (out|err)\|/,
      /^acl auth-method create .* => err\|.*Type should be one of/,
    ],
  },
  "command-output": {
    commands: [
      /^troubleshoot .* => (out\| +-> |err\|.*troubleshoot upstreams)/,
      /^acl token read .* => out\|\s+Description: (Defined at|Backstop|Defines what|Settings from|Applies)/,
      /^connect envoy .* => out\| \.(admin\.access_log|static_resources\.clusters\.\w+\.(ignore_health|typed_extension_protocol))/,
      /^connect envoy .* => err\|.*(is deprecated and will|\[DEBUG\])/,
      /^connect proxy -(sidecar-for|proxy-id)=.* => out\| +Public listener/,
      /^debug .* => new\|/,
    ],
  },
  "snapshot-sizes": {
    commands: [
      /^snapshot inspect .* => out\| +(ID|Size|Index|Type|-+|Total|[A-Z]\w+ +\S+ +[\d.]+K?B)( |$)/,
      /^snapshot inspect -format=json .* => out\| +("(ID|Size|Name|Sum|Count|TotalSize)"|[{}],?$)/,
    ],
  },
};

export const CONSUL_DIFFERENCES = Object.values(PATTERNS);
