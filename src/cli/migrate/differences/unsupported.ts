/** The features of Consul that Rollcall lacks, or does not know. */
import { parsePolicy } from "../../../acl/index.ts";
import { unsupportedPartOf } from "../../../connect/config-entries/index.ts";
import { faultOfEntry } from "../../../connect/xds/index.ts";
import { messageOf } from "../../../errors/index.ts";
import { isLaterRecordType, unsupportedFieldOf } from "../../../model/index.ts";
import {
  agents,
  counted,
  entries,
  ofCluster,
  since,
  versionsBetween,
  type Facts,
} from "../facts.ts";
import { transparentProxies } from "../mesh-settings.ts";
import type { Rows } from "./row.ts";

const NOT_BUILT = "Not implemented";
const NOT_PUBLIC = "Its format is not documented";
const ENTERPRISE_TAGS = ["ft_ns", "ft_ap", "ap", "segment"];
const AUTH_METHOD_TYPES = new Set(["jwt", "kubernetes", "oidc"]);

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

/** Has the names of the fields, and never their values, which can be secrets. */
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
    subject: "Namespaces, partitions, segments and other features of Consul Enterprise",
    consul: "with a license",
    rollcall: "no",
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
    subject: "Records and log commands of types that Consul 1.16 lacks",
    consul: "later versions write them",
    rollcall: "a server does not load them, unless `skip_record_types` drops them",
    reason: "An unknown record can be a restriction",
    blocker: [
      "A later version of Consul wrote these records, and Rollcall cannot load them. If they restrict nothing, add their types to skip_record_types of each server, and pass that configuration.",
      (facts) => unknownTypes(facts, (type) => isLaterRecordType(type) && !isSkipped(facts, type)),
    ],
  },
  "unknown-entries": {
    subject: "Config entries of unknown kinds",
    consul: "later versions apply them",
    rollcall: "stores them without an effect",
    reason: NOT_BUILT,
    blocker: [
      "Config entries of unknown kinds would have no effect. Delete them.",
      ({ snapshot }) => snapshot.unknownEntries,
    ],
  },
  "unknown-fields": {
    subject: "Unknown fields of other records",
    consul: "later versions apply them",
    rollcall: "stores them without an effect",
    reason: NOT_BUILT,
    blocker: [
      "Unknown fields may restrict access, and Rollcall cannot enforce them. Remove them.",
      ({ snapshot }) => [...snapshot.unknownFields].filter(isOfAcls),
    ],
    difference: [
      "These fields of a later version are stored, but have no effect.",
      ({ snapshot }) => [...snapshot.unknownFields].filter((field) => !isOfAcls(field)),
    ],
  },
  policies: {
    subject: "ACL policies with rules that Consul 1.16 refuses",
    consul: "other versions apply them",
    rollcall: "refuses them",
    reason: "An unknown rule can be a restriction",
    blocker: [
      "Rollcall refuses the rules of these ACL policies. Change them.",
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
    subject: "The API of resources",
    consul: "experimental",
    rollcall: "no",
    reason: NOT_BUILT,
    blocker: [
      "Consul's experimental API of resources is not implemented.",
      ({ snapshot }) => counted(snapshot.counts.get("Resource"), "resource"),
    ],
  },
  "mesh-settings": {
    subject:
      "Envoy extensions for Wasm and Lambda, and [other mesh settings](../reference/envoy-settings.md#not-supported)",
    consul: "yes",
    rollcall: "no",
    reason: NOT_BUILT,
    blocker: [
      "These settings of the service mesh are not implemented. Remove them.",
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
    subject: "[Certificates for services](../mesh/service-certificates.md)",
    consul: "from the built-in CA, Vault and AWS",
    rollcall: "from the built-in CA, [Vault and OpenBao](../mesh/vault-ca.md)",
    reason: NOT_BUILT,
    blocker: [
      'Only the built-in CA and Vault are implemented. Change to one with "consul connect ca set-config".',
      (facts) =>
        ["consul", "vault"].includes(caProviderOf(facts))
          ? []
          : [`provider ${caProviderOf(facts)}`],
    ],
  },
  "vault-login": {
    subject: "Logins of the CA to Vault through AliCloud",
    consul: "yes",
    rollcall: "no",
    reason: NOT_BUILT,
    blocker: [
      "The CA cannot log in to Vault with this auth method. Give it a token or another auth method.",
      (facts) => vaultLoginsOf(facts, /^alicloud$/),
    ],
  },
  "vault-with-1.8": {
    subject: "Vault as the CA beside agents of Consul 1.8",
    consul: "yes",
    rollcall: "can miss changes of the settings",
    reason: NOT_BUILT,
    blocker: [
      "With Vault as the CA, Rollcall can miss changes of its settings that these versions make. Upgrade to Consul 1.16 first.",
      (facts) => (caProviderOf(facts) === "vault" ? versionsBetween(facts, "1.8.0", "1.9.0") : []),
    ],
  },
  "auth-methods": {
    subject: "Auth methods of type `aws-iam`",
    consul: "yes",
    rollcall: "no",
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

/** From the documentation of these versions. They were never run. */
export const LATER_VERSIONS: Rows = {
  "feature-gates": {
    subject: "Feature gates",
    consul: "enable experimental features",
    rollcall: "has none, and its servers switch them off: they report Consul 1.16.4",
    reason: NOT_PUBLIC,
    blocker: [
      'The first Rollcall server switches these features off. Disable them with "consul operator feature set".',
      since(
        "2.1.0",
        ofCluster(
          ({ enabledGates }) =>
            enabledGates ?? [
              { unread: "The feature gates. Send the check to an agent that runs Consul 2.1." },
            ],
        ),
      ),
    ],
  },
  "api-gateway-dns": {
    subject: "DNS names below `api-gateway.consul`",
    consul: "yes",
    rollcall: "NXDOMAIN",
    reason: NOT_BUILT,
    difference: [
      "Rollcall does not resolve *.api-gateway.consul. Let clients use NAME.service.consul of these gateways.",
      since(
        "2.0.0",
        entries("api-gateway", () => true),
      ),
    ],
  },
  nftables: {
    subject: "`connect redirect-traffic`",
    consul: "uses nftables since 2.1",
    rollcall: "uses iptables",
    reason: "As in Consul 1.16",
    difference: [
      'The command "connect redirect-traffic" needs iptables, and keeps the nftables rules of Consul. Remove those before you run it for these proxies.',
      since("2.1.0", transparentProxies),
    ],
  },
  "oidc-logout": {
    subject: "`logout` after a login with OpenID Connect",
    consul: "also ends the session at the provider",
    rollcall: "only deletes the token, and refuses the settings for that logout",
    reason: NOT_BUILT,
    difference: [
      "A logout does not end the session at the provider of these auth methods.",
      since("2.0.0", ({ snapshot }) =>
        snapshot.state.acl.authMethods().flatMap(({ Name, Type }) => (Type === "oidc" ? Name : [])),
      ),
    ],
  },
};
