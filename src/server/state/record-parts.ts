/**
 * The parts of tables that a read can depend on, so that writes of other records do not affect it.
 * A record is in the part that its primary key names, and in those of `TableSchema.parts`. Two
 * parts with the same name only cause a needless evaluation.
 */
import type { OpaqueRecord } from "../../model/index.ts";
import { foldCase } from "./keys.ts";
import { getRecords, getText } from "./opaque-record.ts";

const named = (head: string) => (name: string) => `${head}\0${foldCase(name)}`;

export const part = {
  /** The nodes whose IDs start with the same two digits. */
  nodeId: (id: string): string => `id\0${foldCase(id).slice(0, 2)}`,
  /** The instances of a service, without their nodes and checks. */
  service: named("service"),
  /** The instances that serve a service in the mesh. */
  mesh: named("mesh"),
  /** The instances with an address or a tagged address. */
  address: named("address"),
  /** The coordinates of a node. */
  node: named("node"),
  /** The config entries of a kind. */
  kind: named("kind"),
  /** The `service-intentions` entries that name a source, which can be the wildcard. */
  source: named("source"),
  /** The entries of gateways of a kind that name a service, which can be the wildcard. */
  linked: (kind: string, service: string): string => `${foldCase(kind)}\0\0${foldCase(service)}`,
  /** The virtual IPs of the services of all peers. */
  imported: "imported",
};

/** Leaves out the sources that the entry shares with its successor. */
export function partsOfEntry(entry: OpaqueRecord, successor: OpaqueRecord = {}): readonly string[] {
  const shared = new Set(getRecords(successor, "Sources"));
  const sources = getRecords(entry, "Sources").filter((source) => !shared.has(source));
  const kind = getText(entry, "Kind");
  const nameOf = (record: OpaqueRecord): string => getText(record, "Name");
  const linked = [entry, ...getRecords(entry, "Listeners")].flatMap((one) =>
    getRecords(one, "Services"),
  );
  return [
    part.kind(kind),
    ...sources.map((source) => part.source(nameOf(source))),
    ...linked.map((service) => part.linked(kind, nameOf(service))),
  ];
}
