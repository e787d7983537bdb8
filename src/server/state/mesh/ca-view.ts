/**
 * Reads of the mesh's certificate authority: its configuration, its keys and the roots that
 * services trust.
 */
import { CaConfiguration, CaProviderState, CaRoot, type CaRoots } from "../../../model/index.ts";
import { recordDecoder } from "../record-decoder.ts";
import { CA_CONFIG_KEY, indexRow, type Tables } from "../tables.ts";

const decodeRoot = recordDecoder(CaRoot);
const decodeConfiguration = recordDecoder(CaConfiguration);
const decodeProviderState = recordDecoder(CaProviderState);

export class CaView {
  readonly #tables: Tables;
  readonly #addDependency: (row: string) => void;

  constructor(tables: Tables, addDependency: (row: string) => void) {
    this.#tables = tables;
    this.#addDependency = addDependency;
  }

  /**
   * Returns the configuration of the authority, or undefined until the first leader has created it.
   * A blocking query does not wake for this read.
   */
  configuration(): CaConfiguration | undefined {
    const record = this.#tables.caConfig.get(CA_CONFIG_KEY);
    return record && decodeConfiguration(record);
  }

  /**
   * Returns the stored states of the CA providers, which contain private keys. The read records no
   * dependency, so a change wakes no blocking query.
   */
  providerStates(): readonly CaProviderState[] {
    return this.#tables.caProviderStates.rows.values().map(decodeProviderState);
  }

  /** Returns all roots, sorted by ID. */
  roots(): readonly CaRoot[] {
    this.#addDependency(indexRow.caRoots);
    return this.#tables.caRoots.rows.values().map(decodeRoot);
  }

  /** Returns the roots without the fields that only servers may know, such as private keys. */
  publicRoots(): CaRoots {
    const clusterId = this.configuration()?.ClusterID ?? "";
    const Roots = this.roots().map(({ SigningKey: _key, SigningCert: _cert, ...root }) => root);
    return {
      ActiveRootID: Roots.find(({ Active }) => Active)?.ID ?? "",
      TrustDomain: clusterId === "" ? "" : `${clusterId.toLowerCase()}.consul`,
      Roots,
    };
  }
}
