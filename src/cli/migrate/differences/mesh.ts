/** The differences in the service mesh, except for those that only Envoy's configuration has. */
import {
  normalizeConfigEntry,
  unsupportedPartOf,
  validatePatternsOfEntry,
} from "../../../mesh/config-entries/index.ts";
import { messageOf } from "../../../errors/index.ts";
import { foldCase } from "../../../model/index.ts";
import { agents, counted, entries, proxies, type Facts } from "../facts.ts";
import { needsJwt, privilegedRecords } from "../mesh-settings.ts";
import { intentionChanges } from "../name-case.ts";
import { BY_LATER_WRITES, BY_REQUESTS, type Rows } from "./row.ts";
import { vaultLoginsOf } from "./unsupported.ts";

function proxiesOfConsul(facts: Facts): string[] {
  const moved = new Set(agents(({ isRollcall }) => isRollcall)(facts));
  const { length } = proxies((_, node) => facts.snapshot.agents.has(node) && !moved.has(node))(
    facts,
  );
  return counted(length, "proxy", "proxies");
}

/** Names the entries that `PUT /v1/config` refuses, unless another row names them. */
const refusedEntries = ({ snapshot }: Facts): string[] =>
  snapshot.state.configEntries.stored().flatMap((entry) => {
    // Skip `bound-api-gateway`, which only the leader writes, and intentions, which the row about
    // upper and lower case in names covers.
    if (
      ["bound-api-gateway", "service-intentions"].includes(entry.Kind) ||
      unsupportedPartOf(entry) ||
      validatePatternsOfEntry(entry)
    ) {
      return [];
    }
    try {
      normalizeConfigEntry(entry);
      return [];
    } catch (error) {
      return `${entry.Kind} ${entry.Name}: ${messageOf(error)}`;
    }
  });

export const SERVICE_MESH = {
  envoy: {
    subject: "Supported Envoy versions",
    consul: "Each release supports the Envoy versions that were current at the time",
    rollcall:
      "Rollcall supports [the current versions](../mesh/envoy.md) and gives them [a slightly different configuration](../migrate/differences.md#differences-in-envoys-configuration)",
    reason: "Older Envoy versions no longer receive security fixes",
    difference: [
      "Rollcall is tested with Envoy 1.36 to 1.40. Upgrade older versions when you migrate each node's agent.",
      proxiesOfConsul,
    ],
  },
  "intention-case": {
    subject: "Intention sources whose names differ only in case, such as `web` and `WEB`",
    consul: "The names refer to different services",
    rollcall: "The names refer to the same service",
    reason:
      "A token for `web` can also get a certificate for `WEB`, which must not let it bypass an intention that denies `web`",
    allows: [
      "Intentions are case-insensitive, so these connections may now be allowed. Fix or delete the intention.",
      ({ snapshot }) => intentionChanges(snapshot.state).gained,
    ],
    difference: [
      "Intentions are case-insensitive, so these connections may now be denied. Fix or delete the intention.",
      ({ snapshot }) => intentionChanges(snapshot.state).lost,
    ],
  },
  jwt: {
    subject: "An intention requires a JSON Web Token (JWT) from its source",
    consul:
      "The requirement does not apply to TCP services, to `intention check` and `/v1/agent/connect/authorize`, or if the default policy allows connections",
    rollcall:
      "The source [always needs the JWT](../reference/envoy-settings.md#require-a-jwt). Where it cannot send one, such as over TCP, it is denied",
    reason: "An operator who requires a JWT expects no access without one",
    difference: [
      "These intentions also require a JWT where Consul does not: for TCP, for the built-in proxy, and if the default policy allows connections.",
      entries("service-intentions", needsJwt),
    ],
  },
  "mesh-write": {
    subject: "Setting Envoy extensions, `envoy_*_json` or log files for a proxy",
    consul: "The token needs `service:write`",
    rollcall:
      "To add or change these settings, the token [needs `mesh:write`](../reference/envoy-settings.md#service-mesh-permissions)",
    reason: "These settings can make a proxy run code and write files",
    difference: [
      "These settings keep working, but with ACLs you need mesh:write to add or change them. Grant that permission to the tokens that register these proxies or write these entries, because an agent that has left the cluster must register its proxies again.",
      privilegedRecords,
    ],
  },
  "regular-expressions": {
    subject: "A config entry has a regular expression that Envoy rejects",
    consul:
      "The servers store the entry. Envoy then rejects all later updates to its intentions or routes",
    rollcall:
      "The servers reject the entry. If it's already stored, proxies deny the affected source or skip the affected route",
    reason: "One faulty entry must not block all other changes",
    blocker: [
      "Envoy rejects these expressions, so Rollcall denies their sources and skips their routes. Fix the expressions.",
      ({ snapshot }) =>
        snapshot.state.configEntries.stored().flatMap((entry) => {
          const error = validatePatternsOfEntry(entry);
          return error === undefined ? [] : [`${entry.Kind} ${entry.Name}: ${error}`];
        }),
    ],
  },
  "own-trust-domain": {
    subject:
      "A peered cluster claims this cluster's trust domain, or presents a certificate with the URIs of several clusters",
    consul: "The peer can act as a local service",
    rollcall: "The peer's connections are denied",
    reason: "A peer must not be able to impersonate a local service",
    difference: [
      "These peers use this cluster's trust domain, so their connections are denied.",
      ({ snapshot: { state } }) =>
        state.peerings
          .trustBundles()
          .filter(({ TrustDomain }) => foldCase(TrustDomain) === state.ca.publicRoots().TrustDomain)
          .map(({ PeerName }) => `peer ${PeerName}`),
    ],
  },
  "own-extensions": {
    subject: "`EnvoyExtensions` in a proxy's registration",
    consul: "The extensions in config entries replace them",
    rollcall: "They apply after the extensions in config entries",
    reason: "Otherwise, the proxy could run without an extension that it requires",
    difference: [
      "The extensions in these proxies' registrations will take effect.",
      proxies(({ Proxy }) => Proxy.EnvoyExtensions?.length),
    ],
  },
  "global-protocol": {
    subject:
      "You change `proxy-defaults` while a router or splitter depends on the protocol in that entry",
    consul: "Consul 1.16.4 rejects the change because it wrongly assumes TCP",
    rollcall: "The change is accepted if the leader runs Rollcall",
    reason: "The change is valid",
    noDetector: BY_LATER_WRITES,
  },
  "refused-entries": {
    subject:
      "Config entries with [unsafe values](../migrate/differences.md#rejected-input-config-entries)",
    consul: "The servers accept them",
    rollcall: "The servers reject them",
    reason:
      "Ignoring these values would grant access, lose data, or make the entry apply to other records",
    difference: [
      "These config entries are kept, but Rollcall rejects them if you write them again unchanged.",
      refusedEntries,
    ],
  },
  "vault-credentials": {
    subject: "You configure a new Vault login for the CA through the API",
    consul: "The login can use any file or cloud identity on the servers",
    rollcall:
      "The login can use only the files and cloud identities listed in the servers' `connect.ca_config`",
    reason: "A token with `operator:write` must not be able to read files on the servers",
    difference: [
      "This Vault login keeps working. To change it or its address, specify its files or cloud in the servers' connect.ca_config.",
      (facts) => vaultLoginsOf(facts, /^(approle|aws|azure|gcp|jwt|kubernetes)$/),
    ],
  },
  "ca-private-key": {
    subject: "The CA's private key in `/v1/connect/ca/configuration`",
    consul: "The response contains the key",
    rollcall: "The response shows `<hidden>` instead",
    reason: "The key is a secret",
    difference: [
      "The API no longer returns this CA setting. Keep your own copy.",
      ({ snapshot }) =>
        snapshot.state.ca.configuration()?.Config?.["PrivateKey"] ? ["PrivateKey"] : [],
    ],
  },
  "ca-defaults": {
    subject: "A CA configuration without `IntermediateCertTTL`",
    consul: "The next leader adds the default value to the stored configuration",
    rollcall: "The stored configuration stays as you wrote it, and the same default applies",
    reason: "An election must not change a setting",
    noDetector: "A Consul leader has already stored the default",
  },
  "certificate-requests": {
    subject: "A certificate request contains a server's name",
    consul: "The servers sign it",
    rollcall: "The servers reject it",
    reason: "A service must not be able to impersonate a server",
    noDetector: BY_REQUESTS,
  },
  "denied-connections": {
    subject: "A TCP connection that intentions deny",
    consul:
      "Envoy closes the connection when the client sends its first byte, and counts it in `connect_authz.rbac.denied`",
    rollcall:
      "The TLS handshake fails, and Envoy counts that in the listener's `ssl.fail_verify_san` statistic. The client's proxy sees a failed connection",
    reason:
      "Some services send data before the client does, and a denied client must not receive that data",
    detectedBy: "envoy",
  },
} satisfies Rows;
