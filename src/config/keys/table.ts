/**
 * The table of configuration keys. Each key has one row, in the file of its subject; key-row.ts
 * describes the rows. The table has the keys of Consul 1.16.4, including the deprecated ones, and
 * some of later releases. All others are errors.
 */
import { struct, type Shape, type StructShape } from "../decode.ts";
import { ACL_KEYS } from "./acl.ts";
import { ADDRESS_KEYS } from "./addresses.ts";
import { DNS_KEYS } from "./dns.ts";
import { GOSSIP_KEYS } from "./gossip.ts";
import { HTTP_KEYS, UI_KEYS } from "./http.ts";
import { TYPES, type KeyRow } from "./key-row.ts";
import { NODE_KEYS } from "./node.ts";
import { NOTIFY_KEYS } from "./notify.ts";
import { SERVER_KEYS } from "./servers.ts";
import { MESH_KEYS, SERVICE_KEYS } from "./services.ts";
import { TELEMETRY_KEYS } from "./telemetry.ts";
import { TLS_KEYS } from "./tls.ts";
import { KEYS_WITHOUT_EFFECT, UNLISTED_KEYS } from "./without-effect.ts";

/** The keys that have an effect, by their heading in the reference. */
export const SUBJECTS: Readonly<Record<string, readonly KeyRow[]>> = {
  "The node": NODE_KEYS,
  "Access control": ACL_KEYS,
  "Encryption with TLS": TLS_KEYS,
  "Addresses and ports": ADDRESS_KEYS,
  "Joining and gossip": GOSSIP_KEYS,
  Servers: SERVER_KEYS,
  DNS: DNS_KEYS,
  "HTTP, keys and queries": HTTP_KEYS,
  "Services and checks": SERVICE_KEYS,
  "Web UI": UI_KEYS,
  "Logs and metrics": TELEMETRY_KEYS,
  Notifications: NOTIFY_KEYS,
  "Service mesh": MESH_KEYS,
};

export const KEYS: readonly KeyRow[] = [
  ...Object.values(SUBJECTS),
  KEYS_WITHOUT_EFFECT,
  UNLISTED_KEYS,
].flat();

const BY_KEY: ReadonlyMap<string, KeyRow> = new Map(KEYS.map((row) => [row.key, row]));

export const keyRow = (key: string): KeyRow | undefined => BY_KEY.get(key);

/** The shape of a whole configuration document. */
export const CONFIG_SHAPE: StructShape = shapeOf(KEYS.map((row) => [row.key.split("."), row]));

function shapeOf(rows: readonly (readonly [readonly string[], KeyRow])[]): StructShape {
  const below = new Map<string, [readonly string[], KeyRow][]>();
  const fields: Record<string, Shape> = {};
  for (const [[name = "", ...rest], row] of rows) {
    fields[name] ??= TYPES[row.type];
    if (rest.length === 0) continue;
    const inner = below.get(name);
    if (inner === undefined) below.set(name, [[rest, row]]);
    else inner.push([rest, row]);
  }
  for (const [name, inner] of below) fields[name] = shapeOf(inner);
  return struct(fields);
}
