/** The differences in access control and TLS. */
import { EXTERNAL_NODE_META } from "../../../model/index.ts";
import { agents, all, counted, ofCluster, ofConfig, type Facts } from "../facts.ts";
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

/** Names the services and nodes that have a passing HTTPS check. The catalog has its URL only in the output. */
const httpsChecks = ({ snapshot }: Facts): Set<string> =>
  new Set(
    snapshot.state
      .checksInState("passing")
      .filter(({ Output }) => /^HTTP \w+ https:/.test(Output))
      .map(({ Node, ServiceName }) => (ServiceName ? `service ${ServiceName}` : `node ${Node}`)),
  );

const isPlainName = (node: string): boolean => /^[\w.-]+$/.test(node);

export const ACCESS_CONTROL: Rows = {
  "acl-case": {
    subject: "Names of nodes, services, sessions and queries in ACL rules",
    consul: "are case-sensitive, although the catalog ignores case",
    rollcall: "ignore case",
    reason: "Otherwise `WEB` avoids a rule that denies `web`, and reaches the same records",
    allows: [
      "ACL rules ignore the case of names, so tokens get these permissions. Correct the rule or the name.",
      ({ snapshot }) => aclChanges(snapshot.state).gained,
    ],
    difference: [
      "ACL rules ignore the case of names, so tokens lose these permissions. Correct the rule or the name.",
      ({ snapshot }) => aclChanges(snapshot.state).lost,
    ],
  },
  "key-versions": {
    subject: "Earlier values of a key, also of a deleted one",
    consul: "cannot be read",
    rollcall: "are kept for 7 days from the move on, and can be read with `key:write`",
    reason: "[The history](../operate/history.md) restores them",
    difference: [
      "After the move, servers keep replaced and deleted values on disk for 7 days, and a token that may write a key can read them. For secrets, set history.exclude_prefixes or limits.kv_versions = 0. rollcall history purge deletes them.",
      ofConfig(({ server, limits }, { snapshot }) =>
        server && limits.kvVersions > 0 ? counted(snapshot.state.keyCount(), "key") : [],
      ),
    ],
  },
  "external-nodes": {
    subject: "Nodes with the metadata `external-node`",
    consul: "servers do not run their checks, and `node:write` creates them",
    rollcall:
      "servers run their checks, at the addresses of `external_check_targets`. Creating one also needs `service:write` on any service",
    reason:
      "[External services](../services/external-nodes.md) need no other program, and the token of a machine must not send requests from a server",
    difference: [
      "Servers run the checks of these nodes unless consul-esm runs. A check fails if external_check_targets does not permit its address; by default, that concerns loopback and link-local addresses. A token that creates such a node needs service:write on any service.",
      ({ snapshot }) =>
        snapshot.state
          .nodes()
          .flatMap(({ Node, Meta }) => (Meta?.[EXTERNAL_NODE_META] === "true" ? Node : [])),
    ],
  },
  "initial-token": {
    subject: "The token of `acl.tokens.initial_management`, after it was deleted",
    consul: "is created again by the next leader",
    rollcall:
      "stays deleted, unless a server runs Consul 1.8. A new secret in the setting gets a token",
    reason: "A leaked secret must not return",
    noDetector: BY_LATER_WRITES,
  },
  "reloaded-keys": {
    subject: "`acl.default_policy`, `encrypt_verify_incoming` and `encrypt_verify_outgoing`",
    consul: "change with a restart",
    rollcall: "change with a reload",
    reason: "A cluster can be secured without restarts",
    noDetector: "It concerns only later changes of the configuration",
  },
  "unknown-token": {
    subject: "A token that an agent does not know, while no server or primary datacenter responds",
    consul: "has all permissions for one request",
    rollcall:
      "has none. The error says so, also for the agent's lists of members, services, checks and events",
    reason: "An outage must not grant access",
    noDetector: BY_OUTAGES,
  },
  "local-tokens": {
    subject: "Local tokens of the primary datacenter, in a secondary one without token replication",
    consul: "work",
    rollcall: "are refused",
    reason: "A local token is valid in one datacenter",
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
  "node-services": {
    subject: "Services in `/v1/catalog/node/<node>`",
    consul: "filtered by access to a service with the name of their ID",
    rollcall: "filtered by access to their name, like everywhere else",
    reason: "Rules are about names",
    noDetector: "A token gets only instances that other endpoints give it in Consul too",
  },
  "event-status": {
    subject: "`PUT /v1/event/fire` with an unknown token",
    consul: "status 500",
    rollcall: "status 403, like all other requests",
    reason: "It is no fault of the server",
    noDetector: BY_REQUESTS,
  },
  "replacing-writes": {
    subject:
      "Writes that replace a service, check or node, for example by its ID in capitals or by its node ID",
    consul: "need permission only for the new one in some cases",
    rollcall: "always need permission for both",
    reason: "A write must not remove the records of others",
    noDetector: BY_REQUESTS,
  },
  "hidden-records": {
    subject: "Services, checks and nodes that a token may not read",
    consul: "transactions and `/v1/agent` tell that they exist, and alias checks show their output",
    rollcall:
      "transactions and `/v1/agent` respond as if they did not exist, and alias checks show only their status",
    reason: "A token must not learn about records that it may not read",
    noDetector: BY_REQUESTS,
  },
  "txn-get": {
    subject: "`get` of a service or check in a transaction",
    consul: "needs `service:read`",
    rollcall: "also needs `node:read`, as in the catalog",
    reason: "The result names the node",
    noDetector: BY_REQUESTS,
  },
  "unchanged-node": {
    subject: "A catalog registration that repeats an unchanged node without an ID",
    consul: "needs no permission for the node",
    rollcall: "needs `node:read`, or `SkipNodeUpdate` with a service or check",
    reason: "A token must not learn about records that it may not read",
    noDetector: BY_REQUESTS,
  },
  "merged-config": {
    subject: "`?merge-central-config` for a proxy",
    consul: "needs `service:read` for the proxy",
    rollcall: "also for its destination; otherwise the proxy is returned as registered",
    reason: "The result has the settings of the destination",
    noDetector: BY_REQUESTS,
  },
  "node-id-prefixes": {
    subject: "Prefixes of node IDs in `/v1/catalog/node`",
    consul: "match all nodes",
    rollcall: "match only nodes that the token may read",
    reason: "A token must not learn about records that it may not read",
    noDetector: BY_REQUESTS,
  },
  filters: {
    subject: "`?filter=`, `?node-meta=` and lists of keys",
    consul: "their result and index tell what records that the token may not read contain",
    rollcall:
      "apply only to records that the token may read; `X-Consul-Results-Filtered-By-Acls` is then `true` for every token that may not read all",
    reason: "A token must not learn about records that it may not read",
    noDetector: BY_REQUESTS,
  },
  "jwt-algorithms": {
    subject: "`JWTSupportedAlgs` of an auth method with fixed keys or a key set",
    consul: "has no effect",
    rollcall: "other algorithms are refused",
    reason: "The setting is a restriction",
    difference: [
      "These auth methods refuse tokens whose algorithm is not in JWTSupportedAlgs. Check that it has those of the issuer.",
      authMethods((has) => has("JWTSupportedAlgs") && !has("OIDCDiscoveryURL")),
    ],
  },
  "auth-method-urls": {
    subject: "URLs of auth methods",
    consul: "redirects are followed, and errors contain the response",
    rollcall: "redirects are not followed, and errors do not contain the response",
    reason: "A provider must not lead the servers to other addresses",
    difference: [
      "Logins with these auth methods fail if their URL redirects. Configure the final URL.",
      authMethods((has) => has("JWKSURL") || has("OIDCDiscoveryURL")),
    ],
  },
  "kubernetes-node": {
    subject: "`${node.name}` in a binding rule of a `kubernetes` auth method",
    consul: "is unknown",
    rollcall: "is the node of the pod, with hyphens in place of dots",
    reason:
      "The client agents of the [Helm chart](../deploy/kubernetes.md) get a token for their own node",
    noDetector: BY_LATER_WRITES,
  },
  "token-locality": {
    subject:
      "Tokens from logins, after `TokenLocality` of their auth method was changed and it was deleted",
    consul: "remain valid",
    rollcall: "deleted",
    reason: "The deletion must revoke them",
    noDetector: BY_LATER_WRITES,
  },
};

export const TLS: Rows = {
  "weak-certificates": {
    subject:
      "A server, for example that of a check, with an RSA key below 2,048 bits, a `keyUsage` without signatures and key exchange, only `anyExtendedKeyUsage`, or handshakes signed with SHA-1",
    consul: "is accepted",
    rollcall: "is refused; SHA-1 also with `TLSSkipVerify`",
    reason: "OpenSSL refuses them",
    difference: [
      "These HTTPS checks fail if their server has a weak key or an unusual key usage, or signs with SHA-1. Move one of their agents first.",
      httpsChecks,
    ],
  },
  "certificate-files": {
    subject: "Changed certificate files",
    consul: "used after a reload",
    rollcall: "used within 10 seconds, also without one",
    reason: "A renewal must not depend on a reload",
    noDetector: "It concerns only later changes of the files",
  },
  "plain-connections": {
    subject:
      "Connections without TLS that were open before `verify_outgoing` or `verify_incoming` was set",
    consul: "stay open",
    rollcall: "are replaced",
    reason: "The setting is a restriction",
    noDetector: "It concerns only later changes of the configuration",
  },
  "server-certificates": {
    subject:
      "Servers' certificates that a client agent with `auto_encrypt.tls` or `auto_config` accepts",
    consul: "those of `ca_file`, and those of the service mesh",
    rollcall: "only those of its own `ca_file` and that of the servers",
    reason: "A certificate of the mesh must not pass as that of a server",
    difference: [
      "With this setting, the agent trusts only ca_file and the authority of the servers. It refuses a server with a certificate of the mesh.",
      ofConfig(({ tls, autoConfig }) =>
        tls.autoCertificate.isEnabled
          ? [autoConfig.isEnabled ? "auto_config.enabled" : "auto_encrypt.tls"]
          : [],
      ),
    ],
  },
  "agent-certificates": {
    subject:
      "Requests for the certificate of an agent, to servers without `auto_encrypt.allow_tls` and `auto_config.authorization`",
    consul: "are signed",
    rollcall: "are refused, also renewals",
    reason: "Such a certificate can have any host name",
    difference: [
      "This agent gets and renews its certificate only while the leader has auto_encrypt.allow_tls or auto_config.authorization. Keep that setting on all servers.",
      ofConfig(({ tls }) =>
        tls.autoCertificate.isEnabled ? ["the certificate of the agent"] : [],
      ),
    ],
  },
  "auto-config-names": {
    subject: "Node names in a request for `auto_config`",
    consul: "can contain any character",
    rollcall: "can contain letters, digits, `.`, `-` and `_`",
    reason: "The name becomes part of a filter, and could change it",
    blocker: [
      "Servers refuse these names in requests for auto_config. Use only letters, digits, dots, dashes and underscores.",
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
  "key-files": {
    subject: "Private keys that `tls` creates",
    consul: "readable by all users of the machine",
    rollcall: "readable by their owner",
    reason: "They are secrets",
    noDetector: "It concerns only files that are created later",
  },
};
