/**
 * The operation `check-not-expiring` of read-only transactions. Agents of Consul and Rollcall 3.0
 * drop the expiry times of keys from responses, but pass this operation and its error on. It never
 * enters the log.
 */
import type { TxnOp } from "../../model/index.ts";
import type { ReadView } from "../state/index.ts";

export const isExpiryCheck = ({ KV }: TxnOp): boolean => KV?.Verb === "check-not-expiring";

export const expiringKeyFault = (view: ReadView, { KV }: TxnOp): string | undefined =>
  view.key(KV?.DirEnt.Key ?? "")?.ExpiresAt === undefined ? undefined : "the key expires";
