/**
 * A service with its watchers. Compares their lists with the instances that the fleet has written.
 * A list is a map from ID to status.
 */
import { randomUUID } from "node:crypto";
import type { FleetAgent } from "./fleet-agent.ts";

/** The status of each instance, by its ID. */
export type InstanceList = Map<string, string>;

/** An agent that follows the instances of one service. */
export interface Watcher {
  readonly agent: FleetAgent;
  list: InstanceList;
  isConnected: boolean;
}

export class WatchedService {
  /** Distinguishes this service from those with the same name in the other products' clusters. */
  readonly id = randomUUID();
  readonly name: string;
  /** The list that each watcher must end with. */
  expected: InstanceList = new Map();
  watchers: Watcher[] = [];
  /** By ID: the change that some watchers have not received yet. An instance has one at a time. */
  #changes = new Map<string, { waiting: Set<Watcher>; resolve: (at: number) => void }>();

  constructor(name: string) {
    this.name = name;
  }

  /**
   * Calls `write`, and resolves to the time in ms until the last watcher has the change; to
   * undefined without watchers.
   *
   * @param status undefined for an instance that is removed
   */
  async change(id: string, status: string | undefined, write: () => Promise<unknown>) {
    if (status === undefined) this.expected.delete(id);
    else this.expected.set(id, status);
    if (this.watchers.length === 0) return void (await write());
    const startedAt = performance.now();
    const waiting = new Set(this.watchers);
    const received = new Promise<number>((resolve) => this.#changes.set(id, { waiting, resolve }));
    const [receivedAt] = await Promise.all([received, write()]);
    return receivedAt - startedAt;
  }

  /** Gives a watcher a whole list. */
  replaceList(watcher: Watcher, list: InstanceList) {
    watcher.list = list;
    watcher.isConnected = true;
    for (const id of this.#changes.keys()) this.#compare(watcher, id);
  }

  /** Changes one instance in the list of a watcher. */
  updateList(watcher: Watcher, id: string, status: string | undefined) {
    if (status === undefined) watcher.list.delete(id);
    else watcher.list.set(id, status);
    this.#compare(watcher, id);
  }

  /**
   * Describes a difference between a list and the expected one that no change in progress explains.
   */
  findDifference() {
    for (const { agent, list } of this.watchers) {
      for (const ids of [this.expected.keys(), list.keys()]) {
        for (const id of ids) {
          if (list.get(id) === this.expected.get(id) || this.#changes.has(id)) continue;
          return `${agent.name} has ${id} as ${list.get(id)}, not as ${this.expected.get(id)}`;
        }
      }
    }
    return undefined;
  }

  #compare(watcher: Watcher, id: string) {
    const change = this.#changes.get(id);
    if (change === undefined || watcher.list.get(id) !== this.expected.get(id)) return;
    change.waiting.delete(watcher);
    if (change.waiting.size > 0) return;
    this.#changes.delete(id);
    change.resolve(performance.now());
  }
}
