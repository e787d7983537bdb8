/**
 * Finds the stored records that name a service. Such a service can be needed without any lookup so
 * far, as a standby is until the day of a failover.
 */
import { foldCase } from "../../model/index.ts";
import type { ReadView } from "../state/index.ts";
import type { RowViewer } from "./row-viewer.ts";

/** Stands for all services in a list of them, such as the exports to a peer. */
const WILDCARD = "*";
/** Matches the DNS name of a service, and captures the name of that service. */
const DNS_NAME = /([^.]+)\.(?:service|connect|ingress|virtual)\./i;

/**
 * Returns each text in a record, so that a new field or kind of record needs no code here. The
 * wildcard counts only in a list of services, because that of an intention selects no service.
 */
function* textsIn(value: unknown, isInServices = false): Generator<string> {
  if (typeof value === "string") {
    if (value !== WILDCARD || isInServices) yield value;
  } else if (typeof value === "object" && value !== null && !ArrayBuffer.isView(value)) {
    for (const [field, inner] of Object.entries(value)) {
      yield* textsIn(inner, isInServices || field === "Services");
    }
  }
}

/** The services that the prepared queries of another datacenter can look up in this one. */
export interface RemoteQueries {
  readonly datacenter: string;
  /** The names of the services. `*` stands for all of them. */
  readonly services: readonly string[];
  /** Why queries can be missing; "" if none is. */
  readonly problem: string;
}

export class ServiceReferences {
  /** A description of the first record with each text, by that text in lowercase. */
  readonly #records = new Map<string, string>();

  /** Reads the records. The caller may wait at each step. */
  *read(
    view: () => ReadView,
    viewer: RowViewer,
    remote: readonly RemoteQueries[],
  ): Generator<void, void> {
    for (const { datacenter, services } of remote) {
      yield this.#add(services, () => `The failover of a prepared query in ${datacenter}`);
    }
    for (const { Name, Service } of view().preparedQueries()) {
      // The ID of a query without a name is a secret.
      const shown =
        Name === "" ? "A prepared query" : `The prepared query ${viewer.subject(`query ${Name}`)}`;
      yield this.#add([Service.Service], () => shown);
    }
    for (const entry of view().configEntries.stored()) {
      const describe = () => `The ${entry.Kind} entry ${viewer.subject(`service ${entry.Name}`)}`;
      yield this.#add(textsIn(entry), describe);
    }
    for (const { Service } of view().services()) {
      const names = (Service.Proxy.Upstreams ?? []).map(({ DestinationName }) => DestinationName);
      const describe = () => `The registration of ${viewer.subject(`service ${Service.Service}`)}`;
      yield this.#add([...names, DNS_NAME.exec(Service.Address)?.[1] ?? ""], describe);
    }
  }

  /** Returns a record that names a service, such as `The prepared query db`. */
  find(service: string): string | undefined {
    return this.#records.get(foldCase(service)) ?? this.#records.get(WILDCARD);
  }

  #add(texts: Iterable<string>, describe: () => string): void {
    for (const text of texts) {
      if (!this.#records.has(foldCase(text))) this.#records.set(foldCase(text), describe());
    }
  }
}
