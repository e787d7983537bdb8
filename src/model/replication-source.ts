/** The identity of the data that another datacenter copies. */
import { struct, text, type Static } from "./schema/schema.ts";

/** Both fields are part of the replicated state, so a cluster that is restored has them again. */
export const SourceIdentity = struct("SourceIdentity", {
  /** The ID of the cluster in which the data began; "" from Consul and from Rollcall 3. */
  ClusterID: text(),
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
