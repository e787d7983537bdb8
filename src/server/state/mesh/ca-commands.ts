/** Builds the log commands of the mesh's certificate authority. */
import {
  CaRequest,
  struct,
  text,
  type CaConfiguration,
  type CaProviderState,
  type CaRoot,
  type Command,
} from "../../../model/index.ts";
import { commandBuilder } from "../acl/acl-commands.ts";

const request = commandBuilder("ConnectCA", CaRequest);
const PLAIN: CaRequest = {
  Op: "",
  Datacenter: "",
  Index: 0,
  Config: null,
  ProviderState: null,
  Roots: null,
};
const leafRequest = commandBuilder(
  "ConnectCALeaf",
  struct("CALeafRequest", { Op: text(), Datacenter: text() }),
);

export const caCommand = {
  /** Stores the configuration. If it has a `ModifyIndex`, that must be the current one. */
  setConfiguration: (Config: CaConfiguration): Command =>
    request({ ...PLAIN, Op: "set-config", Config }),
  setProviderState: (ProviderState: CaProviderState): Command =>
    request({ ...PLAIN, Op: "set-provider-state", ProviderState }),
  deleteProviderState: (ProviderState: CaProviderState): Command =>
    request({ ...PLAIN, Op: "delete-provider-state", ProviderState }),
  /** Replaces all roots, unless they have changed since `Index`. */
  setRoots: (Roots: readonly CaRoot[], Index: number): Command =>
    request({ ...PLAIN, Op: "set-roots", Roots, Index }),
  /**
   * Replaces the roots, as `setRoots` does, and the configuration, whose `ModifyIndex` must be
   * current.
   */
  setRootsAndConfiguration: (
    Roots: readonly CaRoot[],
    Index: number,
    Config: CaConfiguration,
  ): Command => request({ ...PLAIN, Op: "set-roots-config", Roots, Index, Config }),
  /** The result is the next serial number of certificates. */
  incrementSerial: (): Command => request({ ...PLAIN, Op: "increment-provider-serial" }),
  /** The result is the index of an issued certificate. */
  incrementLeafIndex: (Datacenter: string): Command =>
    leafRequest({ Op: "increment-index", Datacenter }),
} as const;
