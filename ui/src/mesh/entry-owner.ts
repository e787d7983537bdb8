import type { Client } from "@rollcall/client";
import { agentSettings } from "../agent-settings.ts";

/**
 * Returns the datacenter that applies the writes to the config entries and intentions of `dc`. A
 * secondary datacenter forwards them to its primary one, and its copies have other indexes. So a
 * check-and-set and an undo must read from the owner.
 */
export async function findEntryOwner(api: Client, dc: string): Promise<string> {
  const { datacenter: own, primaryDatacenter: primary } = agentSettings;
  if (dc === own || dc === primary) return primary;

  // A federated datacenter can be its own primary, and no endpoint says so. A secondary one
  // replicates the ACLs of its primary, and shares its trust domain.
  const replication = await api.call("GET /v1/acl/replication", { dc }).catch(() => undefined);
  if (replication?.value.SourceDatacenter) return replication.value.SourceDatacenter;
  const [domain, primaryDomain] = await Promise.all(
    [dc, primary].map((name) =>
      api.call("GET /v1/connect/ca/roots", { dc: name, timeoutMs: 5000 }).then(
        ({ value }) => value.TrustDomain,
        () => "",
      ),
    ),
  );
  return domain && domain === primaryDomain ? primary : dc;
}
