/** Compares records of the catalog with those that other servers have stored. */
import type { HealthCheck, Node, NodeService } from "./catalog.ts";
import { foldCase } from "./fold-case.ts";
import { zeroFactory } from "../schema/zero-value.ts";
import { fieldKind, type FieldSchema, type Static, type TSchema } from "../schema/schema.ts";

const INDEX_FIELDS = new Set(["CreateIndex", "ModifyIndex"]);

/**
 * Reports whether two records have the same content. Ignores the Raft indexes. Values must not have
 * cycles.
 */
export function sameRecord(a: object, b: object): boolean {
  return sameFields(a, b, INDEX_FIELDS);
}

/**
 * Returns whether the catalog takes a write of the node for no change. Like Consul, it ignores the
 * locality and the case of the name.
 */
export const isSameNode = (known: Node, node: Node): boolean =>
  foldCase(known.Node) === foldCase(node.Node) &&
  sameRecord(known, { ...node, Node: known.Node, Locality: known.Locality });

/**
 * Whether Consul would treat a registration of a service as unchanged. It stores a new socket path
 * or locality only together with another change.
 */
export const isSameService = (known: NodeService, service: NodeService): boolean =>
  sameRecord(known, { ...service, SocketPath: known.SocketPath, Locality: known.Locality });

/**
 * Whether Consul would treat a registration of a check as unchanged, for two checks of one node. It
 * stores a new type, interval, timeout or exposed port only together with another change.
 */
export function isSameCheck(known: HealthCheck, check: HealthCheck): boolean {
  const { Node, Type, Interval, Timeout, ExposedPort } = known;
  return sameRecord(known, { ...check, Node, Type, Interval, Timeout, ExposedPort });
}

/**
 * Returns a record without the `extension` fields that are zero in `stored`. A server that does not
 * know such a field drops it, so the record would otherwise differ from the stored one forever.
 */
export const withStoredExtensions = <T extends TSchema>(
  schema: T,
  record: Static<T>,
  stored: Static<T>,
): Static<T> => adoptZeros(schema, record, stored) as Static<T>;

function adoptZeros(schema: FieldSchema, record: object, stored: object): object {
  const adopted = { ...record } as Record<string, unknown>;
  for (const [name, field] of Object.entries(schema.properties ?? {})) {
    const own = adopted[name];
    const other = (stored as Record<string, unknown>)[name];
    if (field["x-extra"] === true) {
      if (sameValue(other, zeroFactory(field)())) adopted[name] = other;
    } else if (fieldKind(field) === "struct" && isObject(own) && isObject(other)) {
      adopted[name] = adoptZeros(field, own, other);
    }
  }
  return adopted;
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;

const NONE: ReadonlySet<string> = new Set();

function sameFields(a: object, b: object, ignored: ReadonlySet<string>): boolean {
  const left = a as Record<string, unknown>;
  const right = b as Record<string, unknown>;
  let more = 0;
  for (const name in left) {
    if (ignored.has(name)) continue;
    if (!Object.hasOwn(right, name) || !sameValue(left[name], right[name])) return false;
    more++;
  }
  for (const name in right) if (!ignored.has(name)) more--;
  return more === 0;
}

function sameValue(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (a instanceof Uint8Array) return b instanceof Uint8Array && sameBytes(a, b);
  if (Array.isArray(a)) {
    return Array.isArray(b) && a.length === b.length && a.every((item, i) => sameValue(item, b[i]));
  }
  return !Array.isArray(b) && !(b instanceof Uint8Array) && sameFields(a, b, NONE);
}

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  // Calling `Buffer.compare` costs as much as a loop over 64 bytes.
  if (a.length > 64) return Buffer.compare(a, b) === 0;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
