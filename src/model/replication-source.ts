/** The identity of the data that another datacenter copies. */
import { struct, text, type Static } from "./schema/schema.ts";

/** The ID and the trust domain are in the replicated state, so a restore brings them back. */
export const SourceIdentity = struct("SourceIdentity", {
  /** The ID of the cluster in which the data began; "" from Consul and from Rollcall 3. */
  ClusterID: text(),
  /**
   * Orders the clusters that have this data. An old server that boots after a restore has an
   * earlier one.
   */
  Epoch: text(),
  /** The trust domain of the service mesh; "" without a certificate authority. */
  TrustDomain: text(),
});
export type SourceIdentity = Static<typeof SourceIdentity>;

export const AcceptSourceRequest = struct(
  "AcceptSourceRequest",
  { Datacenter: text(), From: text() },
  { Token: text() },
);
export type AcceptSourceRequest = Static<typeof AcceptSourceRequest>;
