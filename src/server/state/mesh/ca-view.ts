/**
 * Reads of the mesh's certificate authority: its configuration, its keys and the roots that
 * services trust.
 */
import { CaConfiguration, CaProviderState, CaRoot, type CaRoots } from "../../../model/index.ts";
import { recordDecoder } from "../record-decoder.ts";
import { CA_CONFIG_KEY, type TableReader } from "../tables.ts";

const decodeRoot = recordDecoder(CaRoot);
const decodeConfiguration = recordDecoder(CaConfiguration);
const decodeProviderState = recordDecoder(CaProviderState);

type CaTableName = "caConfig" | "caProviderStates" | "caRoots";

export class CaView {
  readonly #table: TableReader<CaTableName>;

  constructor(table: TableReader<CaTableName>) {
    this.#table = table;
  }

  /**
   * Returns the configuration of the authority, or undefined until the first leader has created it.
   */
  configuration(): CaConfiguration | undefined {
    const record = this.#table("caConfig").get(CA_CONFIG_KEY);
    return record && decodeConfiguration(record);
  }

  /** Returns the stored states of the CA providers, which contain private keys. */
  providerStates(): readonly CaProviderState[] {
    return this.#table("caProviderStates").rows.values().map(decodeProviderState);
  }

  /** Returns all roots, sorted by ID. */
  roots(): readonly CaRoot[] {
    return this.#table("caRoots").rows.values().map(decodeRoot);
  }

  /** Returns the trust domain of the cluster, or "" until the authority is configured. */
  trustDomain(): string {
    const clusterId = this.configuration()?.ClusterID ?? "";
    return clusterId === "" ? "" : `${clusterId.toLowerCase()}.consul`;
  }

  /** Returns the roots without the fields that only servers may know, such as private keys. */
  publicRoots(): CaRoots {
    const Roots = this.roots().map(({ SigningKey: _key, SigningCert: _cert, ...root }) => root);
    return {
      ActiveRootID: Roots.find(({ Active }) => Active)?.ID ?? "",
      TrustDomain: this.trustDomain(),
      Roots,
    };
  }
}
