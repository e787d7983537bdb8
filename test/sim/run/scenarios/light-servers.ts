/**
 * The servers of a rollout scenario, reduced to what wrappers read: two prefixes with one key each,
 * and the catalog of one service. Whole agents would need hours for an hour of 60 instances.
 */
import { revisionOf } from "../../../../src/status/index.ts";

export const PREFIXES = ["a/", "b/"] as const;

/** A key, and the prefix's `.retry` key if `retryIndex` is not 0. */
export type Folder = Readonly<{ mode: string; modeIndex: number; retryIndex: number }>;

export interface Check {
  readonly CheckID: string;
  readonly Node: string;
  Status: string;
  Output: string;
}

/** An instance, as its agent has last sent it. */
export interface Entry {
  readonly Service: Readonly<{ ID: string; Meta: Readonly<Record<string, string>> }>;
  readonly Checks: readonly Check[];
}

export class LightServers {
  isDown = false;
  index = 1;
  folders: readonly Folder[] = PREFIXES.map(() => ({ mode: "A", modeIndex: 1, retryIndex: 0 }));
  /** The entry of each node that has one. */
  #catalog = new Map<string, Entry>();
  readonly #failedNodes = new Set<string>();
  #healthJson: string | undefined;
  #watchers: (() => void)[] = [];

  set(mode: string, at = 0): void {
    this.#changeFolder(at, { mode, modeIndex: this.index + 1 });
  }

  /** Acts like `kv sync -retry`. */
  retry(): void {
    for (const at of PREFIXES.keys()) this.#changeFolder(at, { retryIndex: this.index + 1 });
  }

  /** Returns a function that restores the current keys, and also the catalog with `"all"`. */
  takeSnapshot(scope: "keys" | "all"): () => void {
    const [folders, catalog] = [this.folders, new Map(this.#catalog)];
    return () => {
      this.folders = folders;
      if (scope === "all") this.#catalog = catalog;
      this.#healthJson = undefined;
      this.#changeFolder(0, {});
    };
  }

  keysOf(prefix: string) {
    const { mode, modeIndex, retryIndex } = this.folders[PREFIXES[0] === prefix ? 0 : 1] as Folder;
    const retry = { Key: `${prefix}.retry`, Value: null, ModifyIndex: retryIndex };
    const setting = { Key: `${prefix}mode`, Value: btoa(mode), ModifyIndex: modeIndex };
    return retryIndex === 0 ? [setting] : [retry, setting];
  }

  get revision(): string {
    return revisionOf([{ prefix: PREFIXES[0], entries: this.keysOf(PREFIXES[0]) }]);
  }

  onKeysChanged(wake: () => void): void {
    this.#watchers.push(wake);
  }

  entryOf(node: string): Entry | undefined {
    return this.#catalog.get(node);
  }

  write(node: string, entry: Entry | undefined): void {
    if (entry === undefined) this.#catalog.delete(node);
    else this.#catalog.set(node, entry);
    this.#healthJson = undefined;
  }

  setNodeFailed(node: string, isFailed: boolean): void {
    if (isFailed === this.#failedNodes.has(node)) return;
    if (isFailed) this.#failedNodes.add(node);
    else this.#failedNodes.delete(node);
    this.#healthJson = undefined;
  }

  /** The response of `/v1/health/service`. */
  get instances() {
    return [...this.#catalog].map(([Node, { Service, Checks }]) => {
      const Status = this.#failedNodes.has(Node) ? "critical" : "passing";
      return { Node: { Node }, Service, Checks: [{ CheckID: "serfHealth", Status }, ...Checks] };
    });
  }

  get healthJson(): string {
    return (this.#healthJson ??= JSON.stringify(this.instances));
  }

  #changeFolder(at: number, change: Partial<Folder>): void {
    this.folders = this.folders.with(at, { ...(this.folders[at] as Folder), ...change });
    this.index += 1;
    for (const wake of this.#watchers.splice(0)) wake();
  }
}
