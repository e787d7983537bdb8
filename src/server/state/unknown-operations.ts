/**
 * Finds the operations and verbs of a command that this version doesn't know. A leader proposes no
 * such command. One that is already in the log is refused when it is applied, as in Consul, and is
 * no sign of damage: Consul's leaders write a client's mistyped verb to the log.
 */
import { KVS_OPS, type Command, type OpaqueRecord } from "../../model/index.ts";
import { getText } from "./opaque-record.ts";
import { unknownVerbOf } from "./txn-write.ts";

/** The values of the `Op` field, for the commands that have one. */
const OPERATIONS: Readonly<Partial<Record<Command["type"], readonly string[]>>> = {
  KVS: KVS_OPS,
  Session: ["create", "destroy"],
  ACL: ["set", "force-set", "delete", "bootstrap-init", "bootstrap-now"],
  Tombstone: ["reap"],
  PreparedQuery: ["create", "update", "delete"],
  Intention: ["create", "update", "upsert", "delete", "delete-all"],
  ConnectCA: [
    "set-config",
    "set-roots",
    "set-roots-config",
    "set-provider-state",
    "delete-provider-state",
    "increment-provider-serial",
  ],
  ConnectCALeaf: ["increment-index"],
  ConfigEntry: ["upsert", "upsert-cas", "upsert-with-status-cas", "delete", "delete-cas"],
  FederationState: ["upsert", "delete"],
  SystemMetadata: ["upsert", "delete"],
};

/** Returns the error for the first unknown operation or verb of a command, or undefined. */
export function unknownOperationOf({ type, body }: Command): string | undefined {
  if (type === "Txn") return body.Ops?.map(unknownVerbOf).find(Boolean);
  const known = OPERATIONS[type];
  if (known === undefined) return undefined;
  const op = getText(body as OpaqueRecord, "Op");
  return known.includes(op) ? undefined : `Invalid ${type} operation '${op}'`;
}
