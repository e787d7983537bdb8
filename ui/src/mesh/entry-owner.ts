import type { Client } from "@rollcall/client";

/**
 * Returns the datacenter that applies the writes to the config entries and intentions of `dc`. A
 * secondary datacenter forwards them to its primary one, and its copies have other indexes. So a
 * check-and-set and an undo must read from the owner.
 *
 * Only the servers know the owner: a client agent needs no `primary_datacenter`, and a federated
 * datacenter can be its own primary.
 */
export async function findEntryOwner(api: Client, dc: string): Promise<string> {
  const acls = await api.call("GET /v1/acl/replication", { dc }).catch(() => undefined);
  if (acls !== undefined) return acls.value.SourceDatacenter || dc;

  const states = await api.operator.replication({ dc }).catch(() => undefined);
  if (states !== undefined) return states.find(({ Type }) => Type === "config entries")?.From ?? dc;

  // Without ACLs, Consul's servers do not name their primary datacenter. But only there does each
  // federation state have its original index.
  const names = new Set([dc]);
  for (const name of names) {
    const request = { dc: name, timeoutMs: 5000 };
    const answer = await api.call("GET /v1/internal/federation-states", request).catch(() => null);
    if (answer?.value?.every((one) => one.ModifyIndex === one.PrimaryModifyIndex)) return name;
    for (const { Datacenter } of answer?.value ?? []) names.add(Datacenter);
  }
  return dc;
}
