/** ACL policies: their paths in the HTTP API, and their text. */
import { messageOf, refused } from "../../errors/index.ts";
import {
  AclPolicy,
  AclPolicyListStub,
  list,
  struct,
  text,
  type Static,
} from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { defineKind } from "./record-kind.ts";
import { formatField, formatMetadata, indent, toText } from "./record-output.ts";

const MISSING = "Must specify either the -id or -name parameters";
/** A policy as Consul's client sends it, which is always with `Datacenters`. */
export const Policy = struct("ACLPolicy", {
  ...AclPolicy.properties,
  Datacenters: list(text()),
});
export type Policy = Static<typeof Policy>;

const datacentersOf = ({ Datacenters }: { readonly Datacenters: readonly string[] | null }) =>
  formatField("Datacenters", (Datacenters ?? []).join(", "));

export async function findPolicy(api: ApiClient, name: string): Promise<Policy | undefined> {
  return await api
    .callIfFound("GET /v1/acl/policy/name/:name", { path: name })
    .catch((error: unknown) => {
      throw refused(`Failed to find policy with name ${name}: ${messageOf(error)}`);
    });
}

export const policyKind = defineKind({
  name: "policy",
  list: (api, query) => api.call("GET /v1/acl/policies", { query }),
  read: (api, path, query) => api.call("GET /v1/acl/policy/:policy", { path, query }),
  create: (api, body) => api.call("PUT /v1/acl/policy", { body }),
  update: (api, path, body, query) => api.call("PUT /v1/acl/policy/:policy", { path, body, query }),
  remove: (api, path) => api.call("DELETE /v1/acl/policy/:policy", { path }),
  schema: Policy,
  entry: AclPolicyListStub,
  selectors: ["id", "name"],
  missing: { read: MISSING, update: MISSING, delete: MISSING },
  idOf: ({ ID }) => ID,
  aliases: {
    "global-management": "00000000-0000-0000-0000-000000000001",
    "builtin/global-read-only": "00000000-0000-0000-0000-000000000002",
  },
  async findId(api, name) {
    const policy = await findPolicy(api, name);
    if (policy === undefined) throw refused(`No such policy with name: ${name}`);
    return policy.ID;
  },
  format: (policy, withMetadata) =>
    [
      formatField("ID", policy.ID),
      formatField("Name", policy.Name),
      formatField("Description", policy.Description),
      datacentersOf(policy),
      ...(withMetadata ? formatMetadata(policy) : []),
      "Rules:",
      policy.Rules,
    ].join("\n"),
  formatList: (policies, withMetadata) =>
    toText(
      policies.flatMap((policy) => [
        `${policy.Name}:`,
        ...indent([
          formatField("ID", policy.ID),
          formatField("Description", policy.Description),
          datacentersOf(policy),
          ...(withMetadata ? formatMetadata(policy) : []),
        ]),
      ]),
    ),
});
