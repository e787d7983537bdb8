/** The features of Consul that Rollcall lacks, or does not know. */
import { parsePolicy } from "../../../acl/index.ts";
import { unsupportedPartOf } from "../../../mesh/config-entries/index.ts";
import { faultOfEntry } from "../../../mesh/xds/index.ts";
import { messageOf } from "../../../errors/index.ts";
import { isLaterRecordType, unsupportedFieldOf } from "../../../model/index.ts";
import { agents, counted, entries, ofCluster, since, type Facts } from "../facts.ts";
import { transparentProxies } from "../mesh-settings.ts";
import type { Rows } from "./row.ts";

const NOT_BUILT = "This feature is not implemented";

const ENTERPRISE_TAGS = ["ft_ns", "ft_ap", "ap", "segment"];
export const AUTH_METHOD_TYPES = new Set(["jwt", "kubernetes", "oidc"]);

/** Returns the type of the CA's login to Vault, if it matches. */
export function vaultLoginsOf({ snapshot }: Facts, types: RegExp): string[] {
  const settings = snapshot.state.ca.configuration()?.Config;
  const method = settings?.["AuthMethod"] ?? settings?.["auth_method"] ?? {};
  return Object.values(method).filter(
    (one): one is string => typeof one === "string" && types.test(one),
  );
}

const caProviderOf = ({ snapshot }: Facts): string =>
  snapshot.state.ca.configuration()?.Provider ?? "consul";

const isOfAcls = (field: string): boolean => field.startsWith("ACL");

/**
 * Describes the snapshot's records of unknown types. The texts have the names of their fields, but
 * never the values, which can be secrets.
 */
const unknownTypes = (facts: Facts, matches: (type: number) => boolean): string[] =>
  [...facts.snapshot.unknownTypes]
    .filter(([type]) => matches(type))
    .map(([type, { count, fields }]) => {
      const names = fields.size === 0 ? "" : ` with ${[...fields].join(", ")}`;
      return `type ${type}: ${counted(count, "record").join()}${names}`;
    });

const isSkipped = ({ config }: Facts, type: number): boolean =>
  config?.settings?.skipRecordTypes.includes(type) === true;

export const NOT_IMPLEMENTED: Rows = {
  enterprise: {
    subject: "Namespaces, partitions, segments and other Consul Enterprise features",
    consul: "Consul Enterprise supports them",
    rollcall: "Rollcall does not support them",
    reason: NOT_BUILT,
    blocker: [
      "Rollcall does not replace Consul Enterprise.",
      (facts) => [
        ...agents(
          ({ tags }) =>
            /\+ent/.test(tags["build"] ?? "") || ENTERPRISE_TAGS.some((tag) => tags[tag]),
        )(facts),
        ...unknownTypes(facts, (type) => !isLaterRecordType(type)),
      ],
    ],
  },
  "unknown-records": {
    subject: "Record types and Raft commands that Consul added after 1.16",
    consul: "Later versions store them in snapshots and in the Raft log",
    rollcall: "Servers refuse to load them unless `skip_record_types` is set to drop them",
    reason: "An unknown record might restrict access, so dropping it could grant access",
    blocker: [
      "A later version of Consul wrote these records, and Rollcall cannot load them. If they don't restrict access, add their types to skip_record_types on each server and pass that configuration.",
      (facts) => unknownTypes(facts, (type) => isLaterRecordType(type) && !isSkipped(facts, type)),
    ],
  },
  "unknown-entries": {
    subject: "Config entry kinds that Rollcall doesn't recognize",
    consul: "The version that added the kind applies the entry",
    rollcall: "The servers store the entry, but it has no effect",
    reason: NOT_BUILT,
    blocker: [
      "Config entries of unknown kinds would have no effect. Delete them.",
      ({ snapshot }) => snapshot.unknownEntries,
    ],
  },
  "unknown-fields": {
    subject: "Unrecognized fields in other records",
    consul: "The version that added the field applies it",
    rollcall: "The servers store the field, but it has no effect",
    reason: NOT_BUILT,
    blocker: [
      "Unknown fields may restrict access, and Rollcall cannot enforce them. Remove them.",
      ({ snapshot }) => [...snapshot.unknownFields].filter(isOfAcls),
    ],
    difference: [
      "These fields from a later version are stored but have no effect.",
      ({ snapshot }) => [...snapshot.unknownFields].filter((field) => !isOfAcls(field)),
    ],
  },
  policies: {
    subject: "ACL policies with rules that Consul 1.16 rejects",
    consul: "Other versions of Consul accept and apply these rules",
    rollcall: "Rollcall rejects the rules, as Consul 1.16 does",
    reason: "An unknown rule might deny something, so skipping it could grant access",
    blocker: [
      "Rollcall rejects the rules in these ACL policies. Change them.",
      ({ snapshot }) =>
        snapshot.state.acl.policies().flatMap(({ Name, Rules, Syntax }) => {
          try {
            parsePolicy(Rules, Syntax === 1 ? "legacy" : "current");
            return [];
          } catch (error) {
            return [`${Name}: ${messageOf(error)}`];
          }
        }),
    ],
  },
  resources: {
    subject: "The resource API behind the `consul resource …` commands",
    consul: "It is an experimental feature",
    rollcall: "Rollcall does not support it",
    reason: NOT_BUILT,
    blocker: [
      "Consul's experimental resource API is not implemented.",
      ({ snapshot }) => counted(snapshot.counts.get("Resource"), "resource"),
    ],
  },
  "mesh-settings": {
    subject:
      "Wasm and Lambda Envoy extensions, and [other mesh settings](../reference/envoy-settings.md#not-supported)",
    consul: "Consul applies them",
    rollcall: "Rollcall does not support them",
    reason: NOT_BUILT,
    blocker: [
      "These service mesh settings are not implemented. Remove them.",
      ({ snapshot }) => [
        ...snapshot.state.configEntries.stored().flatMap((entry) => {
          const part =
            unsupportedPartOf(entry)?.replace(`${entry.Kind} `, "") ?? faultOfEntry(entry);
          return part === undefined ? [] : [`${entry.Kind} ${entry.Name} ${part}`];
        }),
        ...snapshot.proxies.flatMap(({ node, service: { ID, Proxy } }) => {
          const feature = unsupportedFieldOf(Proxy);
          return feature === undefined ? [] : [`${ID} on ${node} (${feature})`];
        }),
      ],
    ],
  },
  "ca-provider": {
    subject:
      "The certificate authority (CA) that signs [service certificates](../mesh/service-certificates.md)",
    consul: "The CA can be the built-in one, Vault, or AWS Private CA",
    rollcall:
      "The CA can be the built-in one, [Vault or OpenBao](../mesh/service-certificates.md#vault-as-the-ca)",
    reason: "AWS Private CA is not implemented",
    blocker: [
      'Only the built-in CA and Vault are implemented. Switch to one of them with "consul connect ca set-config".',
      (facts) =>
        ["consul", "vault"].includes(caProviderOf(facts))
          ? []
          : [`provider ${caProviderOf(facts)}`],
    ],
  },
  "vault-login": {
    subject: "Vault's AliCloud auth method",
    consul: "The mesh CA can use it to log in to Vault",
    rollcall: "The CA needs a token or another auth method",
    reason: NOT_BUILT,
    blocker: [
      "The CA cannot log in to Vault with this auth method. Give it a token or another auth method.",
      (facts) => vaultLoginsOf(facts, /^alicloud$/),
    ],
  },
  "auth-methods": {
    subject: "Auth methods of type `aws-iam`",
    consul: "Apps can log in with an AWS identity",
    rollcall: "These logins fail",
    reason: NOT_BUILT,
    blocker: [
      "Logins with these auth methods would fail: their type is not implemented.",
      ({ snapshot }) =>
        snapshot.state.acl
          .authMethods()
          .filter(({ Type }) => !AUTH_METHOD_TYPES.has(Type))
          .map(({ Name, Type }) => `${Name} (${Type})`),
    ],
  },
};

/**
 * The features of later versions of Consul. These rows follow the documentation: those versions
 * were never run.
 */
export const LATER_VERSIONS: Rows = {
  "feature-gates": {
    subject: "Consul 2.1 feature gates",
    consul: "Operators use them to enable experimental features",
    rollcall:
      "Rollcall has none. Its servers report their version as Consul 1.16.4, so the first Rollcall server turns these features off for the whole cluster",
    reason: "Consul does not document how it stores the gates",
    blocker: [
      'The first Rollcall server turns these features off. Disable them with "consul operator feature set".',
      since(
        "2.1.0",
        ofCluster(
          ({ enabledGates }) =>
            enabledGates ?? [
              { unread: "Feature gates. Run the check against a Consul 2.1 agent." },
            ],
        ),
      ),
    ],
  },
  "api-gateway-dns": {
    subject: "DNS names under `api-gateway.consul`",
    consul: "DNS resolves these names",
    rollcall: "DNS returns NXDOMAIN (no such name)",
    reason: NOT_BUILT,
    difference: [
      "Rollcall does not resolve *.api-gateway.consul. Have clients use NAME.service.consul for these gateways.",
      since(
        "2.0.0",
        entries("api-gateway", () => true),
      ),
    ],
  },
  nftables: {
    subject: "The firewall rules that `connect redirect-traffic` creates",
    consul: "The command uses nftables as of Consul 2.1",
    rollcall: "The command uses iptables",
    reason: "Consul 1.16 uses iptables too",
    difference: [
      'The "connect redirect-traffic" command needs iptables and does not remove nftables rules left by Consul. Remove them before you run it for these proxies.',
      since("2.1.0", transparentProxies),
    ],
  },
  "oidc-logout": {
    subject: "`logout` after an OpenID Connect login",
    consul: "The command deletes the token and ends the session at the identity provider",
    rollcall:
      "The command only deletes the token. The servers reject auth method settings for provider logout",
    reason: NOT_BUILT,
    difference: [
      "With these auth methods, logging out doesn't end the session at the provider.",
      since("2.0.0", ({ snapshot }) =>
        snapshot.state.acl.authMethods().flatMap(({ Name, Type }) => (Type === "oidc" ? Name : [])),
      ),
    ],
  },
};
