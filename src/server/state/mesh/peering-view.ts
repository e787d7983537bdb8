/**
 * Reads of the peerings with other clusters, of their secrets, and of the certificate authorities
 * of the peers.
 */
import type { Peering, PeeringSecrets, TrustBundle } from "../../../model/index.ts";
import { foldCase } from "../keys.ts";
import { indexRow, type Tables } from "../tables.ts";

export class PeeringView {
  readonly #tables: Tables;
  readonly #addDependency: (row: string) => void;

  constructor(tables: Tables, addDependency: (row: string) => void) {
    this.#tables = tables;
    this.#addDependency = addDependency;
  }

  find(name: string): Peering | undefined {
    this.#addDependency(indexRow.peerings);
    return this.#tables.peerings.index("byName").get(foldCase(name));
  }

  byId(id: string): Peering | undefined {
    this.#addDependency(indexRow.peerings);
    return this.#tables.peerings.get(foldCase(id));
  }

  /** Returns all peerings, sorted by name. */
  all(): readonly Peering[] {
    this.#addDependency(indexRow.peerings);
    return this.#tables.peerings.index("byName").values();
  }

  /** Returns the secrets of a peering. A blocking query does not wake for this read. */
  secrets(id: string): PeeringSecrets | undefined {
    return this.#tables.peeringSecrets.get(foldCase(id));
  }

  trustBundle(name: string): TrustBundle | undefined {
    this.#addDependency(indexRow.trustBundles);
    return this.#tables.trustBundles.get(foldCase(name));
  }

  /** Returns the trust bundles of all peers, sorted by the name of the peer. */
  trustBundles(): readonly TrustBundle[] {
    this.#addDependency(indexRow.trustBundles);
    return this.#tables.trustBundles.rows.values();
  }
}
