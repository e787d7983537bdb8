/** The differences in access control and TLS. */
import { EXTERNAL_NODE_META } from "../../../model/index.ts";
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
    subject: "A part of an ACL policy has no effect, such as a misspelled `key_prefx`",
    consul: "The part is silently ignored",
    rollcall:
      "The part is ignored too, but the web UI and `acl policy create`, `update` and `read` warn about it",
    reason: "A misspelled rule that should deny access leaves that access open",
    noDetector: "Tokens keep the same permissions",
  },
  "acl-case": {
    subject: "Names of nodes, services, sessions and queries in ACL rules",
    consul: "The rules distinguish upper and lower case, although the catalog does not",
    rollcall: "The rules ignore case",
    reason:
      "Otherwise, a client could ask for `WEB` to bypass a rule that denies `web`, and would reach the same records",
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
    subject: "Earlier values of a key, and the values of deleted keys",
    consul: "Nobody can read them",
    rollcall:
      "The servers keep each value for 7 days after it was replaced or deleted, starting with the move to Rollcall. A token with `key:write` can read these values",
    reason: "[The history](../operate/history.md) needs them to undo a change",
    difference: [
      "After the move, servers keep replaced and deleted values on disk for 7 days, and a token that may write a key can read them. For secrets, set history.exclude_prefixes or limits.kv_versions = 0. rollcall history purge deletes them.",
      ofConfig(({ server, limits }, { snapshot }) =>
        server && limits.kvVersions > 0 ? counted(snapshot.state.keyCount(), "key") : [],
      ),
    ],
  },
  "external-nodes": {
    subject: "Nodes with the metadata `external-node`",
    consul:
      "The servers do not run the checks of such nodes. A token needs only `node:write` to create one",
    rollcall:
      "The servers run the checks, if the setting `external_check_targets` permits their addresses. To create such a node, a token also needs `service:write` on at least one service",
    reason:
      "[External services](../services/external-nodes.md) then need no separate program for their checks. The added permission keeps the token of a machine from making a server send requests",
    difference: [
      "Servers run the checks of these nodes unless consul-esm runs. A check fails if external_check_targets does not permit its address; by default, loopback and link-local addresses are not permitted. A token that creates such a node needs service:write on any service.",
      ({ snapshot }) =>
        snapshot.state
          .nodes()
          .flatMap(({ Node, Meta }) => (Meta?.[EXTERNAL_NODE_META] === "true" ? Node : [])),
    ],
  },
  "initial-token": {
    subject: "You delete the token whose secret is in `acl.tokens.initial_management`",
    consul: "The next leader creates the token again",
    rollcall:
      "The token stays deleted, unless a server runs Consul 1.8. If you put a new secret into the setting, the leader creates a token for that secret",
    reason: "You must be able to revoke a leaked secret for good",
    noDetector: BY_LATER_WRITES,
  },
  "reloaded-keys": {
    subject:
      "A change of `acl.default_policy`, `encrypt_verify_incoming` or `encrypt_verify_outgoing`",
    consul: "The change needs a restart of the agent",
    rollcall: "A reload applies the change",
    reason: "You can then secure a running cluster without restarts",
    noDetector: "It concerns only later changes of the configuration",
  },
  "unknown-token": {
    subject:
      "A request with a token that the agent has not cached, while no server responds, or the primary datacenter does not",
    consul: "The token has all permissions for that one request",
    rollcall:
      "The token has no permissions, and the request fails with an error that gives the cause. That includes the agent's own lists of members, services, checks and events",
    reason: "An outage must not grant access",
    noDetector: BY_OUTAGES,
  },
  "local-tokens": {
    subject:
      "A local token of the primary datacenter, used in a secondary datacenter that does not replicate tokens",
    consul: "The token works",
    rollcall: "The token is refused",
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
    consul: "Each round of the replication of policies, roles or tokens sets one of these times",
    rollcall:
      "`LastSuccess` does not advance while one of the three types fails. `LastError` omits a single failure between two successful rounds",
    reason:
      "A copied policy must not hide that deleted tokens still work, and an election must not look like a broken replication",
    noDetector: BY_OUTAGES,
  },
  "node-services": {
    subject: "The services that `/v1/catalog/node/<node>` returns to a token",
    consul: "Consul compares the ID of each instance with the ACL rules for services",
    rollcall:
      "Rollcall compares the name of the service with the rules, as for all other endpoints",
    reason: "The rules contain names of services, and not IDs",
    noDetector:
      "A token gains nothing, because other endpoints of Consul already return these instances to it",
  },
  "event-status": {
    subject: "`PUT /v1/event/fire` with an unknown token",
    consul: "The response has status 500",
    rollcall: "The response has status 403, as for all other requests with an unknown token",
    reason: "Status 500 would suggest a fault of the server",
    noDetector: BY_REQUESTS,
  },
  "replacing-writes": {
    subject:
      "A write that replaces an existing service, check or node, for example because it uses the same ID in upper case, or the same node ID",
    consul: "In some cases, the token needs permission only for the new record",
    rollcall: "The token always needs permission for both the new record and the replaced one",
    reason: "A token must not remove a record that it may not write",
    noDetector: BY_REQUESTS,
  },
  "hidden-records": {
    subject: "Services, checks and nodes that a token may not read",
    consul:
      "Transactions and the endpoints below `/v1/agent` reveal that such a record exists. An alias check shows the output of the checks that it follows",
    rollcall:
      "Transactions and `/v1/agent` respond as if the record did not exist. An alias check shows only the status of the checks that it follows",
    reason: "A token must not learn about records that it may not read",
    noDetector: BY_REQUESTS,
  },
  "txn-get": {
    subject: "`get` of a service or check in a transaction",
    consul: "The token needs `service:read`",
    rollcall: "The token needs `service:read` and `node:read`, as for other reads of the catalog",
    reason: "The result contains the name of the node",
    noDetector: BY_REQUESTS,
  },
  "unchanged-node": {
    subject:
      "A registration in the catalog that repeats an existing node without a change, and without the node's ID",
    consul: "The token needs no permission for the node",
    rollcall:
      "The token needs `node:read`. A registration of a service or check can set `SkipNodeUpdate` instead",
    reason:
      "Otherwise, the success of the request would confirm the address of a node that the token may not read",
    noDetector: BY_REQUESTS,
  },
  "merged-config": {
    subject: "Reading a proxy with `?merge-central-config`",
    consul: "The token needs `service:read` for the proxy",
    rollcall:
      "The token also needs `service:read` for the service behind the proxy. Without that permission, it gets the proxy as it was registered, without the central settings",
    reason: "The merged result contains the settings of the service behind the proxy",
    noDetector: BY_REQUESTS,
  },
  "node-id-prefixes": {
    subject: "Looking up a node in `/v1/catalog/node` by the first characters of its ID",
    consul: "The lookup searches all nodes",
    rollcall: "The lookup searches only the nodes that the token may read",
    reason: "A token must not learn about records that it may not read",
    noDetector: BY_REQUESTS,
  },
  filters: {
    subject:
      "`?filter=`, `?node-meta=`, `?tag=`, `?passing`, checks by state, and lists of keys, with a token that may read only some records",
    consul:
      "The result and its index can reveal the contents of records that the token may not read",
    rollcall:
      "These requests consider only the records that the token may read. The `X-Consul-Results-Filtered-By-Acls` header is `true` whenever the token may not read all records, even if no hidden record matches",
    reason: "A token must not learn about records that it may not read",
    noDetector: BY_REQUESTS,
  },
  "anonymous-header": {
    subject: "A request that sends `anonymous` as its token, and may read only some records",
    consul: "The response has the `X-Consul-Results-Filtered-By-Acls` header",
    rollcall: "The response omits the header, as both do for a request without a token",
    reason: "Anyone can send this token, so it must not reveal that hidden records exist",
    noDetector: BY_REQUESTS,
  },
  "jwt-algorithms": {
    subject: "`JWTSupportedAlgs` of an auth method that has fixed public keys or a key set (JWKS)",
    consul: "The setting has no effect",
    rollcall: "A login fails if its JWT is signed with an algorithm that the setting does not list",
    reason: "An operator who sets the list expects it to be enforced",
    difference: [
      "These auth methods refuse tokens whose algorithm is not in JWTSupportedAlgs. Check that the list has the algorithms that the issuer uses.",
      authMethods((has) => has("JWTSupportedAlgs") && !has("OIDCDiscoveryURL")),
    ],
  },
  "auth-method-urls": {
    subject: "The requests that servers send to the URLs in an auth method",
    consul: "The servers follow redirects, and an error message contains the body of the response",
    rollcall:
      "The servers follow redirects within the same scheme, host and port. For public keys and discovery documents, they also follow redirects to any HTTPS address. An error message does not contain the response",
    reason:
      "An identity provider must not be able to make the servers call internal addresses without TLS, or pass credentials to another server",
    difference: [
      "Logins with these auth methods fail if their URL redirects to another server without HTTPS. Configure the final URL.",
      authMethods((has) => has("JWKSURL") || has("OIDCDiscoveryURL")),
    ],
  },
  "kubernetes-node": {
    subject: "`${node.name}` in a binding rule of a `kubernetes` auth method",
    consul: "The variable does not exist",
    rollcall:
      "The variable is the name of the Kubernetes node on which the pod runs, with hyphens in place of dots",
    reason:
      "The client agents of the [Helm chart](../deploy/kubernetes.md) use it to get a token for only their own node",
    noDetector: BY_LATER_WRITES,
  },
  "token-locality": {
    subject: "You change `TokenLocality` of an auth method, and later delete the auth method",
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
    "The TLS certificates, for which Rollcall has stricter rules than Consul. Pass the configuration files of each kind of agent, on its machine.",
};

export const TLS: Rows = {
  "strict-certificates": {
    subject:
      "A certificate has one of these: an `nsCertType` or `keyUsage` that excludes its role; an `authorityKeyIdentifier` for an earlier version of its CA; no `authorityKeyIdentifier`, although its CA shares a subject with it or with another CA; an intermediate CA with an expired copy in `ca_file`; or, anywhere in its chain, an RSA key below 2,048 bits or only `anyExtendedKeyUsage`",
    consul: "Agents, commands and health checks accept the certificate",
    rollcall:
      "They refuse it, except as the next row describes. `validate`, `migrate check` and the agent test the agent's own certificates, and report the file and the cause",
    reason: "OpenSSL, which Rollcall uses for TLS, is stricter than Go",
    blocker: [
      "These certificates did not pass a trial handshake. Fix them, and all that were issued the same way, before you move any agent.",
      certificateFaults(false),
    ],
    difference: [
      "Whether these certificates work depends on the settings of your other agents, as with Consul.",
      certificateFaults(true),
    ],
  },
  "weak-certificates": {
    subject:
      "A TLS server that the agent connects to, for example for a health check, has one of these: an RSA key below 2,048 bits; a `keyUsage` that permits neither signatures nor key exchange; `anyExtendedKeyUsage` as its only extended key usage; or a handshake that is signed with SHA-1",
    consul: "The agent accepts the server",
    rollcall:
      "A health check accepts RSA keys from 1,024 bits, and with `TLSSkipVerify` all of these servers. Otherwise, the agent refuses the server",
    reason: "OpenSSL, which Rollcall uses for TLS, refuses such servers",
    difference: [
      "Without TLSSkipVerify, these HTTPS checks fail if their server has an unusual key usage or certificate chain, or signs with SHA-1. To find out, move one of the agents that run them first.",
      httpsChecks,
    ],
  },
  "certificate-files": {
    subject: "You replace the certificate files of an agent",
    consul: "The agent uses the new files after a reload",
    rollcall: "The agent uses the new files within 10 seconds, even without a reload",
    reason: "A forgotten reload must not let a certificate expire",
    noDetector: "It concerns only later changes of the files",
  },
  "plain-connections": {
    subject:
      "Connections without TLS that were open before `verify_outgoing` or `verify_incoming` was set",
    consul: "The connections stay open, without encryption",
    rollcall: "The agent replaces them by connections with TLS",
    reason: "An operator who requires TLS expects all traffic to use it",
    noDetector: "It concerns only later changes of the configuration",
  },
  "server-certificates": {
    subject:
      "The certificates that a client agent with `auto_encrypt.tls` or `auto_config` accepts from a server",
    consul:
      "The agent accepts certificates from the authority in its `ca_file`, and from the CA of the service mesh",
    rollcall:
      "The agent accepts only certificates from the authorities in its own `ca_file` and in the `ca_file` of the servers. With `auto_config`, its own file replaces that of the servers",
    reason:
      "A program with a certificate of the service mesh, or of a replaced CA, must not be able to pose as a server",
    difference: [
      "With this setting, the agent trusts only ca_file and the authority of the servers. It refuses a server with a certificate of the mesh. With auto_config, ca_file must contain the authorities of all servers.",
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
    rollcall: "The servers refuse the request, even if it renews an existing certificate",
    reason:
      "Such a certificate can contain any host name, so the operator must have allowed the requests",
    difference: [
      "This agent gets and renews its certificate only while the leader has auto_encrypt.allow_tls or auto_config.authorization. Keep that setting on all servers.",
      ofConfig(({ tls }) =>
        tls.autoCertificate.isEnabled ? ["the certificate of the agent"] : [],
      ),
    ],
  },
  "auto-config-names": {
    subject: "The node name in a request for `auto_config`",
    consul: "The name can contain any character except quotes and white space",
    rollcall: "The name can contain only letters, digits, `.`, `-` and `_`",
    reason:
      "The servers insert the name into the expression that authorizes the request, and other characters could change the meaning of that expression",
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
    subject: "The files with private keys that the `tls` commands create",
    consul: "All users of the machine can read the files",
    rollcall: "Only the owner can read the files",
    reason: "A private key is a secret",
    noDetector: "It concerns only files that are created later",
  },
};
