/** The differences in the service mesh, except for those that only Envoy's configuration has. */
import {
  normalizeConfigEntry,
  unsupportedPartOf,
  validatePatternsOfEntry,
} from "../../../connect/config-entries/index.ts";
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
    // Only the leader writes bindings, and the row of the case of names covers intentions.
    if (
      ["bound-api-gateway", "service-intentions"].includes(entry.Kind) ||
      unsupportedPartOf(entry) ||
      validatePatternsOfEntry(entry)
    )
      return [];
    try {
      normalizeConfigEntry(entry);
      return [];
    } catch (error) {
      return `${entry.Kind} ${entry.Name}: ${messageOf(error)}`;
    }
  });

export const SERVICE_MESH = {
  envoy: {
    subject: "Envoy",
    consul: "the versions of its own time",
    rollcall:
      "[the versions that are supported now](../mesh/envoy.md); [its configuration differs](../migrate/envoy-differences.md)",
    reason: "Older versions get no security fixes",
    difference: [
      "Rollcall is tested with Envoy 1.36 to 1.40. Upgrade each older Envoy together with the agent on its node.",
      proxiesOfConsul,
    ],
  },
  "intention-case": {
    subject: "Sources of intentions whose names differ only in case",
    consul: "are different services",
    rollcall: "are one service",
    reason:
      "A token for `web` gets a certificate for `WEB` too, which must not avoid an intention that denies",
    allows: [
      "Intentions ignore the case of names, so these connections can become allowed. Correct or delete the intention.",
      ({ snapshot }) => intentionChanges(snapshot.state).gained,
    ],
    difference: [
      "Intentions ignore the case of names, so these connections can become denied. Correct or delete the intention.",
      ({ snapshot }) => intentionChanges(snapshot.state).lost,
    ],
  },
  jwt: {
    subject: "A source that needs a JWT",
    consul:
      "needs none for TCP, for `intention check` and `/v1/agent/connect/authorize`, or if the default policy allows connections",
    rollcall:
      "[always needs one](../reference/envoy-settings.md#require-a-jwt), and is denied where it cannot send one",
    reason: "The intention requires it",
    difference: [
      "These intentions also require a JWT where Consul does not: for TCP, for the built-in proxy, and if the default policy allows connections.",
      entries("service-intentions", needsJwt),
    ],
  },
  "mesh-write": {
    subject: "Envoy extensions, `envoy_*_json` and log files of proxies",
    consul: "need `service:write`",
    rollcall: "new ones [need `mesh:write`](../reference/mesh-permissions.md)",
    reason: "They can run programs and write files",
    difference: [
      "These settings keep working, but with ACLs only mesh:write can add or change them. Give it to the tokens that write them: an agent that has left registers its proxies again.",
      privilegedRecords,
    ],
  },
  "regular-expressions": {
    subject: "Regular expressions that Envoy refuses",
    consul: "are stored, and block all later intentions or routes",
    rollcall: "are refused. A stored one denies its source, or skips its route",
    reason: "One entry must not stop all changes",
    blocker: [
      "Envoy refuses these expressions. Rollcall denies their sources, and skips their routes. Correct them.",
      ({ snapshot }) =>
        snapshot.state.configEntries.stored().flatMap((entry) => {
          const error = validatePatternsOfEntry(entry);
          return error === undefined ? [] : [`${entry.Kind} ${entry.Name}: ${error}`];
        }),
    ],
  },
  "own-trust-domain": {
    subject:
      "A peer's trust bundle has the own trust domain; its certificate has the URIs of several clusters",
    consul: "the peer can act as a local service",
    rollcall: "denied",
    reason: "A peer must not pose as a local service",
    difference: [
      "These peers have the trust domain of this cluster, so their connections are denied.",
      ({ snapshot: { state } }) =>
        state.peerings
          .trustBundles()
          .filter(({ TrustDomain }) => foldCase(TrustDomain) === state.ca.publicRoots().TrustDomain)
          .map(({ PeerName }) => `peer ${PeerName}`),
    ],
  },
  "own-extensions": {
    subject: "`EnvoyExtensions` of a registration",
    consul: "are replaced by those of config entries",
    rollcall: "apply after them",
    reason: "Otherwise a required extension would be missing",
    difference: [
      "The extensions in the registrations of these proxies start to apply.",
      proxies(({ Proxy }) => Proxy.EnvoyExtensions?.length),
    ],
  },
  "global-protocol": {
    subject: "A change of `proxy-defaults` while a router or splitter needs its protocol",
    consul: "is refused by 1.16.4, which takes the protocol for TCP",
    rollcall: "is accepted, if Rollcall leads",
    reason: "The change is valid",
    noDetector: BY_LATER_WRITES,
  },
  "refused-entries": {
    subject: "Config entries with [unsafe values](../migrate/refusals.md#config-entries)",
    consul: "are accepted",
    rollcall: "are refused",
    reason: "Ignoring them would grant access, lose data or select other records",
    difference: ["These entries stay, but cannot be written again as they are.", refusedEntries],
  },
  "intentions-with-1.8": {
    subject: "Intentions while a server of Consul 1.8 is in the cluster",
    consul: "are read-only",
    rollcall: "[are writable](../reference/config-entries.md#together-with-servers-of-consul-18)",
    reason: "They are needed during a move",
    noDetector: BY_LATER_WRITES,
  },
  "vault-credentials": {
    subject: "New logins of the CA to Vault",
    consul: "can use any file and cloud identity of the servers",
    rollcall: "only those that `connect.ca_config` names",
    reason: "`operator:write` must not read the files of the servers",
    difference: [
      "This login to Vault keeps working. To change it or its address, name its files or its cloud in connect.ca_config of the servers.",
      (facts) => vaultLoginsOf(facts, /^(approle|aws|azure|gcp|jwt|kubernetes)$/),
    ],
  },
  "ca-private-key": {
    subject: "Private key in `/v1/connect/ca/configuration`",
    consul: "shown",
    rollcall: "replaced by `<hidden>`",
    reason: "It is a secret",
    difference: [
      "The API no longer returns this setting of the CA. Keep your own copy.",
      ({ snapshot }) =>
        snapshot.state.ca.configuration()?.Config?.["PrivateKey"] ? ["PrivateKey"] : [],
    ],
  },
  "ca-defaults": {
    subject: "A configuration of the CA without `IntermediateCertTTL`",
    consul: "the next leader stores the default in it",
    rollcall: "stays as written, with the same default",
    reason: "An election must not change a setting",
    noDetector: "A Consul leader has stored the default already",
  },
  "ca-key-type": {
    subject: "`PrivateKeyType` and `PrivateKeyBits` of the CA",
    consul: "in 1.8, apply to the next root",
    rollcall: "replace the root",
    reason: "Later versions do the same",
    noDetector: BY_LATER_WRITES,
  },
  "certificate-requests": {
    subject: "Certificate requests with the name of a server, or without a URI",
    consul: "the first are signed, the second crash the server",
    rollcall: "refused",
    reason: "A service must not pose as a server",
    noDetector: BY_REQUESTS,
  },
  "denied-connections": {
    subject: "A TCP connection that intentions deny",
    consul: "is closed at the first byte of the client, and counted in `connect_authz.rbac.denied`",
    rollcall:
      "fails in the TLS handshake, and is counted in `ssl.fail_verify_san` of the listener. For the client's proxy, it is a failed connection",
    reason: "A denied source must not receive what a service sends first",
    detectedBy: "envoy",
  },
} satisfies Rows;
