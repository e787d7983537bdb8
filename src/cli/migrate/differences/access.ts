/** The differences in access control and TLS. */
import { EXTERNAL_NODE_META } from "../../../model/index.ts";
import { findIgnoredDenials } from "../../../status/index.ts";
import {
  agents,
  all,
  counted,
  NO_CONFIG,
  ofCluster,
  ofConfig,
  type Facts,
  type Find,
} from "../facts.ts";
import { aclChanges } from "../name-case.ts";
import { BY_LATER_WRITES, BY_OUTAGES, BY_REQUESTS, type Rows } from "./row.ts";

/** Names the auth methods whose settings match. */
const authMethods =
  (matches: (has: (setting: string) => boolean) => boolean) =>
  ({ snapshot }: Facts): string[] =>
    snapshot.state.acl.authMethods().flatMap(({ Name, Config }) => {
      const given = Object.entries(Config ?? {}).filter(([, value]) =>
        Array.isArray(value) ? value.length : value,
      );
      const names = new Set(given.map(([name]) => name.toLowerCase()));
      return matches((setting) => names.has(setting.toLowerCase())) ? Name : [];
    });

/**
 * Names the services and nodes that have a passing HTTPS check. The catalog has its URL only in the
 * output.
 */
const httpsChecks = ({ snapshot }: Facts): Set<string> =>
  new Set(
    snapshot.state
      .checksInState("passing")
      .filter(({ Output }) => /^HTTP \w+ https:/.test(Output))
      .map(({ Node, ServiceName }) => (ServiceName ? `service ${ServiceName}` : `node ${Node}`)),
  );

const isPlainName = (node: string): boolean => /^[\w.-]+$/.test(node);

export const ACCESS_CONTROL: Rows = {
  "ignored-rules": {
    subject: "Part of an ACL policy has no effect, such as a misspelled `key_prefx`",
    consul: "The part is silently ignored",
    rollcall:
      "New rules are rejected if the part is a deny rule. Otherwise it is ignored too, and the web UI and the `acl policy` commands warn about it. Stored policies keep their meaning",
    reason: "A misspelled deny rule leaves access open",
    difference: [
      "These policies have a deny rule that is ignored. They keep their meaning, but Rollcall rejects such a rule when you create a policy or change its rules. Fix them, and the files that they came from.",
      ({ snapshot }) =>
        snapshot.state.acl.policies().flatMap(({ Name, Rules }) => {
          const [fault] = findIgnoredDenials(Rules);
          return fault === undefined ? [] : `${Name}: line ${fault.line}`;
        }),
    ],
  },
  "acl-case": {
    subject: "Node, service, session and query names in ACL rules",
    consul: "Rules are case-sensitive, although the catalog isn't",
    rollcall: "Rules are case-insensitive",
    reason: "Otherwise, a client could bypass a rule that denies `web` by requesting `WEB`",
    allows: [
      "ACL rules are case-insensitive, so tokens gain these permissions. Fix the rule or the name.",
      ({ snapshot }) => aclChanges(snapshot.state).gained,
    ],
    difference: [
      "ACL rules are case-insensitive, so tokens lose these permissions. Fix the rule or the name.",
      ({ snapshot }) => aclChanges(snapshot.state).lost,
    ],
  },
  "key-versions": {
    subject: "Earlier values of a key, and the values of deleted keys",
    consul: "Nobody can read them",
    rollcall:
      "After the migration, servers keep replaced and deleted values for 7 days. A token with `key:write` can read them",
    reason: "[The history](../operate/history.md) needs them to undo a change",
    difference: [
      "After the move, servers keep replaced and deleted values on disk for 7 days, and any token that can write a key can read them. For secrets, set history.exclude_prefixes or limits.kv_versions = 0. To delete them, run rollcall history purge.",
      ofConfig(({ server, limits }, { snapshot }) =>
        server && limits.kvVersions > 0 ? counted(snapshot.state.keyCount(), "key") : [],
      ),
    ],
  },
  "external-nodes": {
    subject: "Nodes with `external-node` metadata",
    consul: "Servers don't run these nodes' checks. Creating one requires only `node:write`",
    rollcall:
      "Servers run the checks if `external_check_targets` allows their addresses. Creating one of these nodes also requires `service:write` on at least one service",
    reason:
      "[External services](../services/external-nodes.md) don't need a separate tool to run their checks. The extra permission keeps a machine's token from making a server send requests",
    difference: [
      "Servers run these nodes' checks unless consul-esm is running. A check fails if external_check_targets doesn't allow its address, and loopback and link-local addresses are blocked by default. Creating an external node requires service:write on at least one service.",
      ({ snapshot }) =>
        snapshot.state
          .nodes()
          .flatMap(({ Node, Meta }) => (Meta?.[EXTERNAL_NODE_META] === "true" ? Node : [])),
    ],
  },
  "initial-token": {
    subject: "You delete the token whose secret is in `acl.tokens.initial_management`",
    consul: "The next leader recreates the token",
    rollcall:
      "The token stays deleted. If you configure a new secret, the leader creates a token for it",
    reason: "You must be able to revoke a leaked secret for good",
    noDetector: BY_LATER_WRITES,
  },
  "reloaded-keys": {
    subject:
      "Changing `acl.default_policy`, `encrypt_verify_incoming` or `encrypt_verify_outgoing`",
    consul: "The change requires an agent restart",
    rollcall: "A reload applies the change",
    reason: "You can secure a running cluster without restarts",
    noDetector: "It only affects future configuration changes",
  },
  "unknown-token": {
    subject:
      "A request with an uncached token while the servers or the primary datacenter are unreachable",
    consul: "The token has all permissions for that one request",
    rollcall:
      "The token has no permissions, and the request fails with an error that explains why. This includes the agent's own lists of members, services, checks and events",
    reason: "An outage must not grant access",
    noDetector: BY_OUTAGES,
  },
  "local-tokens": {
    subject:
      "A local token from the primary datacenter, used in a secondary datacenter that does not replicate tokens",
    consul: "The token works",
    rollcall: "The token is rejected",
    reason: "A local token is meant to be valid only in its own datacenter",
    difference: [
      "These local tokens stop working in other datacenters. Give global tokens to clients that use them there.",
      ofCluster(({ otherDatacenters }, facts) =>
        otherDatacenters.length === 0
          ? []
          : ofConfig(({ datacenter, primaryDatacenter }) =>
              datacenter === primaryDatacenter
                ? facts.snapshot.state.acl
                    .tokens()
                    .flatMap(({ Local, AccessorID }) => (Local ? `token ${AccessorID}` : []))
                : [],
            )(facts),
      ),
    ],
  },
  "replication-status": {
    subject: "`LastSuccess` and `LastError` of `/v1/acl/replication`",
    consul: "Each round of policy, role or token replication updates one of these timestamps",
    rollcall:
      "`LastSuccess` does not advance while any of the three types is failing. `LastError` omits a single failure between two successful rounds",
    reason:
      "Successful policy replication must not mask deleted tokens that still work, and an election must not look like a replication failure",
    noDetector: BY_OUTAGES,
  },
  "node-services": {
    subject: "The services that `/v1/catalog/node/<node>` returns to a token",
    consul: "Service ACL rules are matched against each instance's ID",
    rollcall: "Rules are matched against the service name, as on all other endpoints",
    reason: "Rules refer to service names, not IDs",
    noDetector:
      "A token gains nothing, because other Consul endpoints already return these instances to it",
  },
  "event-status": {
    subject: "`PUT /v1/event/fire` with an unknown token",
    consul: "The request returns 500",
    rollcall: "The request returns 403, like any other request with an unknown token",
    reason: "A 500 would suggest a server error",
    noDetector: BY_REQUESTS,
  },
  "replacing-writes": {
    subject:
      "A write that replaces an existing service, check or node, for example because it uses the same ID in uppercase, or the same node ID",
    consul: "In some cases, the token needs permission only for the new record",
    rollcall: "The token always needs permission for both the new record and the replaced one",
    reason: "A token must not remove a record that it can't write",
    noDetector: BY_REQUESTS,
  },
  "hidden-records": {
    subject: "Services, checks and nodes that a token can't read",
    consul:
      "Transactions and the `/v1/agent` endpoints reveal that the record exists. An alias check shows the output of the checks that it follows",
    rollcall:
      "Transactions and `/v1/agent` respond as if the record did not exist. An alias check shows only the status of the checks that it follows",
    reason: "A token must not learn about records that it can't read",
    noDetector: BY_REQUESTS,
  },
  "txn-get": {
    subject: "`get` on a service or check in a transaction",
    consul: "The token needs `service:read`",
    rollcall: "The token needs `service:read` and `node:read`, as for other catalog reads",
    reason: "The result contains the node name",
    noDetector: BY_REQUESTS,
  },
  "unchanged-node": {
    subject: "A catalog registration that repeats an existing node unchanged, without its ID",
    consul: "The token needs no permission for the node",
    rollcall:
      "The token needs `node:read`. Service and check registrations can set `SkipNodeUpdate` instead",
    reason:
      "Otherwise, a successful request would confirm the address of a node that the token can't read",
    noDetector: BY_REQUESTS,
  },
  "merged-config": {
    subject: "Reading a proxy with `?merge-central-config`",
    consul: "The token needs `service:read` for the proxy",
    rollcall:
      "The token also needs `service:read` for the service behind the proxy. Without that permission, it gets the proxy as it was registered, without the central settings",
    reason: "The merged result contains that service's settings",
    noDetector: BY_REQUESTS,
  },
  "node-id-prefixes": {
    subject: "Looking up a node in `/v1/catalog/node` by ID prefix",
    consul: "The lookup searches all nodes",
    rollcall: "The lookup searches only the nodes that the token can read",
    reason: "A token must not learn about records that it can't read",
    noDetector: BY_REQUESTS,
  },
  filters: {
    subject:
      "`?filter=`, `?node-meta=`, `?tag=`, `?passing`, checks by state, and key listings, with a token that can read only some records",
    consul: "The result and its index can reveal the contents of records that the token can't read",
    rollcall:
      "These requests consider only the records that the token can read. The `X-Consul-Results-Filtered-By-Acls` header is `true` whenever the token can't read all records, even if no hidden record matches. So is `ResultsFilteredByACLs` in a read-only transaction",
    reason: "A token must not learn about records that it can't read",
    noDetector: BY_REQUESTS,
  },
  "anonymous-header": {
    subject: "A request that sends `anonymous` as its token and can read only some records",
    consul: "The response includes the `X-Consul-Results-Filtered-By-Acls` header",
    rollcall: "The response omits the header, just as it does for a request without a token",
    reason: "Anyone can send this token, so it must not reveal that hidden records exist",
    noDetector: BY_REQUESTS,
  },
  "deletion-with-unknown-token": {
    subject: "A request to delete an ACL record, sent with a token that doesn't exist",
    consul: "The response is 404, as if the record didn't exist",
    rollcall: "The response is 403, `ACL not found`",
    reason: "A failed attempt to revoke a token must not suggest that the token is already gone",
    noDetector: BY_REQUESTS,
  },
  "list-with-unresolved-token": {
    subject:
      "A list request in a secondary datacenter that can't resolve the token, because the primary datacenter is unreachable",
    consul: "The response is an empty list",
    rollcall: "The response is 403, `no server could resolve the token`",
    reason: "An outage must not make it look as if all services or keys were gone",
    noDetector: BY_REQUESTS,
  },
  "jwt-algorithms": {
    subject: "`JWTSupportedAlgs` on an auth method with static public keys or a key set (JWKS)",
    consul: "The setting has no effect",
    rollcall: "Login fails if the JWT is signed with an unlisted algorithm",
    reason: "An operator who sets the list expects it to be enforced",
    difference: [
      "These auth methods reject tokens whose algorithm is not in JWTSupportedAlgs. Check that the list includes the issuer's algorithms.",
      authMethods((has) => has("JWTSupportedAlgs") && !has("OIDCDiscoveryURL")),
    ],
  },
  "auth-method-urls": {
    subject: "Server requests to an auth method's URLs",
    consul: "The servers follow redirects, and error messages include the response body",
    rollcall:
      "The servers follow redirects within the same scheme, host and port. For public keys and discovery documents, they also follow redirects to any HTTPS address. Error messages don't include the response",
    reason:
      "An identity provider must not be able to make the servers call internal addresses without TLS, or pass credentials to another server",
    difference: [
      "Logins with these auth methods fail if their URL redirects to another server without HTTPS. Configure the final URL.",
      authMethods((has) => has("JWKSURL") || has("OIDCDiscoveryURL")),
    ],
  },
  "kubernetes-node": {
    subject: "`${node.name}` in a `kubernetes` auth method's binding rule",
    consul: "The variable does not exist",
    rollcall:
      "The variable is the name of the pod's Kubernetes node, with hyphens in place of dots",
    reason:
      "Client agents in the [Helm chart](../deploy/kubernetes.md) use it to get a token scoped to their own node",
    noDetector: BY_LATER_WRITES,
  },
  "token-locality": {
    subject: "You change an auth method's `TokenLocality` and later delete the method",
    consul: "Tokens from earlier logins remain valid",
    rollcall: "The tokens from all logins are deleted",
    reason: "Deleting an auth method must revoke all of its tokens",
    noDetector: BY_LATER_WRITES,
  },
};

/** Returns the faults that the trial handshakes have found. */
const certificateFaults =
  (mayBeHarmless: boolean): Find =>
  ({ config, cluster }) => {
    if (config !== undefined) {
      return config.certificateFaults.flatMap((one) =>
        one.mayBeHarmless === mayBeHarmless ? one.text : [],
      );
    }
    const usesTls = cluster?.agents.some(({ tags }) => "use_tls" in tags) === true;
    return [usesTls ? NO_CERTIFICATES : NO_CONFIG];
  };

const NO_CERTIFICATES = {
  unread:
    "TLS certificates, which Rollcall checks more strictly than Consul. Run the check on each type of machine, with its agent's configuration files.",
};

export const TLS: Rows = {
  "strict-certificates": {
    subject:
      "A certificate has one of these: an `nsCertType` or `keyUsage` that excludes its role; an `authorityKeyIdentifier` for an earlier version of its CA; no `authorityKeyIdentifier`, although its CA shares a subject with it or with another CA; an intermediate CA with an expired copy in `ca_file`; or, anywhere in its chain, an RSA key below 2,048 bits or only `anyExtendedKeyUsage`",
    consul: "Agents, commands and health checks accept the certificate",
    rollcall:
      "They reject it, except as described in the next row. `validate`, `migrate check` and the agent test the agent's own certificates, and report the file and the cause",
    reason: "OpenSSL, which Rollcall uses for TLS, is stricter than Go",
    blocker: [
      "These certificates failed a test handshake. Fix them, and any others issued the same way, before you move any agent.",
      certificateFaults(false),
    ],
    difference: [
      "Whether these certificates work depends on your other agents' settings, as with Consul.",
      certificateFaults(true),
    ],
  },
  "flat-verify-incoming": {
    subject:
      "`verify_incoming_https` or `verify_incoming_rpc` is false, but `verify_incoming` is true",
    consul: "That port doesn't require client certificates",
    rollcall: "The port requires them, unless its own section of the `tls` block turns them off",
    reason: "If deprecated keys contradict each other, the safer one applies",
    detectedBy: "config-warnings",
  },
  "weak-certificates": {
    subject:
      "A TLS server that the agent connects to, for example for a health check, has one of these: an RSA key below 2,048 bits; a `keyUsage` that permits neither signatures nor key exchange; `anyExtendedKeyUsage` as its only extended key usage; or a handshake that is signed with SHA-1",
    consul: "The agent accepts the server",
    rollcall:
      "Health checks accept RSA keys of 1,024 bits or more, and accept all of these servers with `TLSSkipVerify`. Otherwise, the agent rejects the server",
    reason: "OpenSSL, which Rollcall uses for TLS, rejects these servers",
    difference: [
      "Without TLSSkipVerify, these HTTPS checks fail if their server has an unusual key usage or certificate chain, or signs with SHA-1. To find out, move one of the agents that run them first.",
      httpsChecks,
    ],
  },
  "certificate-files": {
    subject: "You replace an agent's certificate files",
    consul: "The agent uses the new files after a reload",
    rollcall: "The agent uses the new files within 10 seconds, even without a reload",
    reason: "A forgotten reload must not let a certificate expire",
    noDetector: "It only affects future changes to the files",
  },
  "plain-connections": {
    subject: "Plaintext connections opened before `verify_outgoing` or `verify_incoming` was set",
    consul: "The connections stay open, without encryption",
    rollcall: "The agent replaces them with TLS connections",
    reason: "An operator who requires TLS expects all traffic to use it",
    noDetector: "It only affects future configuration changes",
  },
  "server-certificates": {
    subject:
      "The certificates that a client agent with `auto_encrypt.tls` or `auto_config` accepts from a server",
    consul: "The agent trusts its `ca_file` and the service mesh CA",
    rollcall:
      "The agent trusts only its own `ca_file` and the servers' `ca_file`. With `auto_config`, its own file replaces the servers' file",
    reason:
      "A certificate from the service mesh or a retired CA must not let anyone impersonate a server",
    difference: [
      "With this setting, the agent trusts only ca_file and the servers' CA, and rejects servers that present a mesh certificate. With auto_config, ca_file must contain every server's CA.",
      ofConfig(({ tls, autoConfig }) =>
        tls.autoCertificate.isEnabled
          ? [autoConfig.isEnabled ? "auto_config.enabled" : "auto_encrypt.tls"]
          : [],
      ),
    ],
  },
  "agent-certificates": {
    subject:
      "An agent requests its certificate from servers that have neither `auto_encrypt.allow_tls` nor `auto_config.authorization`",
    consul: "The servers sign the certificate",
    rollcall: "The servers reject the request, even for a renewal",
    reason: "These certificates can contain any hostname, so the operator has to opt in",
    difference: [
      "This agent can obtain and renew its certificate only while the leader has auto_encrypt.allow_tls or auto_config.authorization. Keep that setting on all servers.",
      ofConfig(({ tls }) => (tls.autoCertificate.isEnabled ? ["the agent's certificate"] : [])),
    ],
  },
  "auto-config-names": {
    subject: "The node name in an `auto_config` request",
    consul: "The name can contain any character except quotes and whitespace",
    rollcall: "The name can contain only letters, digits, `.`, `-` and `_`",
    reason:
      "The name is inserted into the authorization expression, where other characters could change its meaning",
    blocker: [
      "Servers reject these names in auto_config requests. Use only letters, digits, dots, dashes and underscores.",
      ofConfig(({ autoConfig, nodeName }, facts) =>
        all(
          () => (autoConfig.isEnabled && !isPlainName(nodeName) ? [nodeName] : []),
          autoConfig.authorization === undefined
            ? () => []
            : agents(({ name, isServer }) => !isServer && !isPlainName(name)),
        )(facts),
      ),
    ],
  },
};
