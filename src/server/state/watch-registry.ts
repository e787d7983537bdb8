/**
 * Tracks which reads depend on which parts of the state. A read records its dependencies. A write
 * invalidates the dependencies that it changed, and the registry calls every watch on them once.
 *
 * Each row of the index table is a dependency, under Consul's name ("nodes", "service.web"). So is
 * each table (`Table.dependency`). The functions below name smaller parts, such as one key.
 */
import { lowerBound } from "../../collections/index.ts";
import { PrefixTree, type PrefixNode } from "./prefix-tree.ts";

export const dependency = {
  row: (name: string): string => name,
  node: (name: string): string => `node\0${name}`,
  /** The names, kinds and tags of all services. */
  serviceNames: (): string => "names of services",
  nodeServices: (node: string): string => `services of node\0${node}`,
  nodeChecks: (node: string): string => `checks of node\0${node}`,
  serviceChecks: (service: string): string => `checks of service\0${service}`,
  checkStatus: (status: string): string => `checks in state\0${status}`,
  key: (key: string): string => `key\0${key}`,
  keyPrefix: (prefix: string): string => `keys under\0${prefix}`,
  session: (id: string): string => `session\0${id}`,
  preparedQuery: (id: string): string => `query\0${id}`,
  /** One key of the system metadata. The table as a whole changes with each deleted token. */
  systemMetadata: (key: string): string => `system metadata\0${key}`,
  changes: (): string => "recorded changes",
  /** The dependency on any change of a catalog that was imported from a peer. */
  imported: (): string => "imported catalogs",
  /**
   * The same dependency in the catalog that was imported from a peer.
   *
   * @param peer the peer's name, after `foldCase`
   */
  ofPeer: (peer: string, name: string): string => `peer\0${peer}\0${name}`,
  nodeSessions: (node: string): string => `sessions of node\0${node}`,
};
const KEY_HEAD = dependency.key("");
const KEY_PREFIX_HEAD = dependency.keyPrefix("");
const NODE_PARTS = [
  { head: dependency.node(""), tables: ["nodes"] },
  { head: dependency.nodeServices(""), tables: ["nodes", "services"] },
  { head: dependency.nodeChecks(""), tables: ["checks"] },
] as const;

/**
 * Returns the tables whose changes include those of a dependency on one node, its services or its
 * checks. Returns undefined for any other dependency.
 */
export const tablesOfNodeDependency = (name: string) =>
  NODE_PARTS.find(({ head }) => name.startsWith(head))?.tables;

const isOfKeys = (name: string): boolean =>
  name.startsWith(KEY_HEAD) || name.startsWith(KEY_PREFIX_HEAD);

export interface Watch {
  readonly dependencies: readonly string[];
  /** Called once, after which the registry has removed the watch. */
  expire(): void;
  /**
   * Called once, after all watches that the same change affects have expired. A query that wakes
   * may read any of their results again.
   */
  wake(): void;
}

/** The dependencies that commands have changed during a long read. Dispose it after the read. */
export interface ChangedDependencies extends Disposable {
  /** Returns false only if none of these dependencies has changed. */
  mayAffect(dependencies: readonly string[]): boolean;
}

export class WatchRegistry {
  readonly #recordings = new Set<Set<string>>();
  readonly #watches = new Map<string, Set<Watch>>();
  /** The watched dependencies that are prefixes of keys. */
  readonly #prefixes = new PrefixTree<string>();
  readonly #prefixNodes = new Map<string, PrefixNode<string>>();

  add(watch: Watch): void {
    for (const name of watch.dependencies) {
      const known = this.#watches.get(name);
      if (known !== undefined) {
        known.add(watch);
        continue;
      }
      this.#watches.set(name, new Set([watch]));
      if (!name.startsWith(KEY_PREFIX_HEAD)) continue;
      this.#prefixNodes.set(name, this.#prefixes.set(name.slice(KEY_PREFIX_HEAD.length), name));
    }
  }

  remove(watch: Watch): void {
    for (const name of watch.dependencies) {
      const known = this.#watches.get(name);
      if (known === undefined || !known.delete(watch) || known.size > 0) continue;
      this.#watches.delete(name);
      const node = this.#prefixNodes.get(name);
      if (node === undefined) continue;
      this.#prefixNodes.delete(name);
      this.#prefixes.delete(node);
    }
  }

  /**
   * Records the dependencies that are invalidated from now on, for a read that does not know all of
   * its own yet.
   *
   * @param expected Commands invalidate only the keys and prefixes that are watched, so the
   *   recording watches those in this list. Any other key or prefix counts as changed.
   */
  recordChanges(expected: readonly string[]): ChangedDependencies {
    const changed = new Set<string>();
    const watches = expected
      .filter(isOfKeys)
      .map((name): Watch => ({ dependencies: [name], expire: () => {}, wake: () => {} }));
    for (const watch of watches) this.add(watch);
    this.#recordings.add(changed);
    return {
      mayAffect: (names) =>
        names.some((name) => changed.has(name) || (isOfKeys(name) && !expected.includes(name))),
      [Symbol.dispose]: () => {
        this.#recordings.delete(changed);
        for (const watch of watches) this.remove(watch);
      },
    };
  }

  /** Calls and removes every watch on one of these dependencies. */
  invalidate(dependencies: Iterable<string>): void {
    let found: Set<Watch> | undefined;
    for (const name of dependencies) {
      if (this.#recordings.size > 0) for (const changed of this.#recordings) changed.add(name);
      const watches = this.#watches.get(name);
      if (watches === undefined) continue;
      found ??= new Set();
      for (const watch of watches) found.add(watch);
    }
    if (found === undefined) return;
    for (const watch of found) {
      this.remove(watch);
      watch.expire();
    }
    for (const watch of found) watch.wake();
  }

  /**
   * Adds what a change of these KV keys invalidates, if it is watched: the keys themselves and
   * their prefixes.
   */
  addDependenciesOfKeys(keys: readonly string[], to: Set<string>): void {
    for (const key of keys) {
      const name = dependency.key(key);
      if (this.#watches.has(name)) to.add(name);
    }
    this.#prefixes.collect(keys, to);
  }

  /**
   * Does the same as `addDependenciesOfKeys`, in a time that depends on the number of watched
   * dependencies instead of the number of keys.
   *
   * @param keys sorted by UTF-16 code units
   */
  addDependenciesOfSortedKeys(keys: readonly string[], to: Set<string>): void {
    for (const name of this.#watches.keys()) {
      const isPrefix = name.startsWith(KEY_PREFIX_HEAD);
      if (!isPrefix && !name.startsWith(KEY_HEAD)) continue;
      const watched = name.slice((isPrefix ? KEY_PREFIX_HEAD : KEY_HEAD).length);
      const next = keys[lowerBound(keys, (key) => key < watched)];
      if (isPrefix ? next?.startsWith(watched) : next === watched) to.add(name);
    }
  }

  /** The number of watched dependencies, for leak tests and telemetry. */
  get size(): number {
    return this.#watches.size;
  }
}
