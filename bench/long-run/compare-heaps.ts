/**
 * Shows what holds the memory that a process gained between two of its heap snapshots.
 *
 *     npx node bench/long-run/compare-heaps.ts EARLIER.heapsnapshot LATER.heapsnapshot
 *
 * An object keeps its ID from one snapshot to the next. Each object that is in only one of them
 * counts for its holder: the nearest object on its path from the roots that is in both.
 */
import { readFileSync } from "node:fs";
import { required } from "../../scripts/required.ts";

/** The number of fields on the path to a holder that name it. */
const NAME_FIELDS = 3;
const SHOWN_BYTES_MIN = 10_000;

/** The graph in V8's format: lists of numbers, with several for each node and each edge. */
interface Snapshot {
  readonly snapshot: {
    readonly meta: Record<"node_fields", readonly string[]> &
      Record<"node_types" | "edge_types", readonly [readonly string[]]>;
  };
  readonly nodes: readonly number[];
  readonly edges: readonly number[];
  readonly strings: readonly string[];
}

interface HeapObject {
  readonly id: number;
  readonly bytes: number;
  readonly isCode: boolean;
  readonly parent?: HeapObject;
  /** The reference from the parent as `Class.field`, if it has a name in the source. */
  readonly field?: string;
}

/** Returns the reachable objects by their IDs, each after its parent on a shortest path. */
function readObjects(path: string) {
  const { snapshot, nodes, edges, strings }: Snapshot = JSON.parse(readFileSync(path, "utf8"));
  const { node_fields: fields, node_types: nodeTypes, edge_types: edgeTypes } = snapshot.meta;
  const read = (node: number, field: string) => nodes[node + fields.indexOf(field)] ?? 0;
  const firstEdges = new Uint32Array(nodes.length);
  for (let node = 0, edge = 0; node < nodes.length; node += fields.length) {
    firstEdges[node] = edge;
    edge += 3 * read(node, "edge_count");
  }

  const objects = new Map<number, HeapObject>([[0, { id: 0, bytes: 0, isCode: false }]]);
  for (const [node, parent] of objects) {
    const owner = strings[read(node, "name")]?.replace(/^system \/ Context.*/, "closure");
    const first = firstEdges[node] ?? 0;
    for (let edge = first; edge < first + 3 * read(node, "edge_count"); edge += 3) {
      const [type = 0, name = 0, to = 0] = edges.slice(edge, edge + 3);
      const kind = edgeTypes[0][type];
      if (kind === "weak" || objects.has(to)) continue;
      objects.set(to, {
        id: read(to, "id"),
        bytes: read(to, "self_size"),
        isCode: nodeTypes[0][read(to, "type")] === "code",
        parent,
        ...((kind === "property" || kind === "context") && { field: `${owner}.${strings[name]}` }),
      });
    }
  }
  return new Map([...objects.values()].map((object) => [object.id, object]));
}

function nameOf(object: HeapObject) {
  const fields: string[] = [];
  for (let at: HeapObject | undefined = object; at && fields.length < NAME_FIELDS; at = at.parent) {
    if (at.field !== undefined && !fields.includes(at.field)) fields.unshift(at.field);
  }
  return fields.join(" > ") || "(V8 and Node)";
}

const [earlier, later] = [2, 3].map((at) => readObjects(required(process.argv[at], "a snapshot")));
const growth = new Map<string, number>();
for (const [own, other, sign] of [
  [later, earlier, 1],
  [earlier, later, -1],
] as const) {
  const holders = new Map<HeapObject | undefined, string>();
  for (const object of own?.values() ?? []) {
    const otherBytes = other?.get(object.id)?.bytes;
    if (otherBytes === object.bytes) continue;
    const holder = object.isCode
      ? "(compiled code)"
      : (holders.get(object.parent) ?? nameOf(object));
    if (otherBytes === undefined) holders.set(object, holder);
    growth.set(holder, (growth.get(holder) ?? 0) + sign * object.bytes);
  }
}

const print = (bytes: number, name: string) =>
  console.log(`${Math.round(bytes / 1000)} kB`.padStart(10), name);
for (const [holder, bytes] of [...growth].toSorted(([, a], [, b]) => b - a)) {
  if (Math.abs(bytes) >= SHOWN_BYTES_MIN) print(bytes, holder);
}
print(
  [...growth.values()].reduce((total, bytes) => total + bytes, 0),
  "in total",
);
