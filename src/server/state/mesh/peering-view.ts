/**
 * Reads of the peerings with other clusters, of their secrets, and of the certificate authorities
 * of the peers.
 */
import type { Peering, PeeringSecrets, TrustBundle } from "../../../model/index.ts";
import { foldCase } from "../keys.ts";
import type { TableReader } from "../tables.ts";

type PeeringTableName = "peerings" | "peeringSecrets" | "trustBundles";

export class PeeringView {
  readonly #table: TableReader<PeeringTableName>;

  constructor(table: TableReader<PeeringTableName>) {
    this.#table = table;
  }

  find(name: string): Peering | undefined {
    return this.#table("peerings", foldCase(name)).index("byName").get(foldCase(name));
  }

  byId(id: string): Peering | undefined {
    return this.#table("peerings", foldCase(id)).get(foldCase(id));
  }

  /** Returns all peerings, sorted by name. */
  all(): readonly Peering[] {
    return this.#table("peerings").index("byName").values();
  }

  /** Returns the secrets of a peering. */
  secrets(id: string): PeeringSecrets | undefined {
    return this.#table("peeringSecrets").get(foldCase(id));
  }

  trustBundle(name: string): TrustBundle | undefined {
    return this.#table("trustBundles", foldCase(name)).get(foldCase(name));
  }

  /** Returns the trust bundles of all peers, sorted by the name of the peer. */
  trustBundles(): readonly TrustBundle[] {
    return this.#table("trustBundles").rows.values();
  }
}
