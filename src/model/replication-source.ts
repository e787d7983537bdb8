/** The identity of the data that another datacenter copies. */
import { struct, text, type Static } from "./schema/schema.ts";

/** Consul and Rollcall 3 have only the trust domain. */
export const SourceIdentity = struct("SourceIdentity", {
  ClusterID: text(),
  /** The ID of the cluster in which the data began. It is in the state, and so in backups. */
  FirstClusterID: text(),
  /** See cluster-epoch.ts. */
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
