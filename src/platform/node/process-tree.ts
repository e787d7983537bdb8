/**
 * The processes that a child has started. Node can neither adopt orphans nor create a control
 * group, so they are found in the list of all processes.
 */
import { setTimeout } from "node:timers/promises";
import { signalProcess } from "./process-group.ts";
import { hasInEnvironment, listProcesses, type ListedProcess } from "./process-list.ts";

const POLL_MS = 100;

const keyOf = ({ pid, startedAt }: ListedProcess): string => `${pid} ${startedAt}`;

export class ProcessTree {
  readonly #root: number;
  readonly #marker: string | undefined;
  /** The members of the last search, which stay members when they become orphans. */
  #known = new Set<string>();
  readonly #signaled = new Set<string>();
  #stopSignal: NodeJS.Signals | undefined;
  #isKilled = false;
  #isGone = false;

  /**
   * @param root the child's process ID, which is also the ID of its process group
   * @param marker a text in the child's environment, which identifies processes that have left both
   *   their group and their parent
   */
  constructor(root: number, marker: string | undefined) {
    this.#root = root;
    this.#marker = marker;
  }

  /**
   * Makes `wait` send a signal to each process whose parent has exited. A process that still runs
   * decides for itself how its children stop. Call it before signaling the root.
   */
  stopOrphansWith(signal: NodeJS.Signals): void {
    this.#stopSignal = signal;
    this.#findMembers();
  }

  kill(): void {
    if (this.#isGone) return;
    this.#isKilled = true;
    const members = this.#findMembers() ?? [];
    signalProcess(-this.#root, "SIGKILL");
    for (const { pid } of members) signalProcess(pid, "SIGKILL");
  }

  /** Resolves when no process of the tree runs. Call it after the root has exited. */
  async wait(): Promise<void> {
    while (this.#signalRemaining()) await setTimeout(POLL_MS);
    this.#isGone = true;
  }

  /** Returns whether any process remains. */
  #signalRemaining(): boolean {
    const members = this.#findMembers();
    if (members === undefined) {
      // Without a list of processes, the group is the only way to reach the orphans.
      const signal = this.#stopSignal ?? 0;
      this.#stopSignal = undefined;
      return signalProcess(-this.#root, signal);
    }

    const pids = new Set(members.map(({ pid }) => pid));
    for (const member of members) {
      const isDue = !pids.has(member.parent) && !this.#signaled.has(keyOf(member));
      if (this.#isKilled) signalProcess(member.pid, "SIGKILL");
      else if (isDue && this.#stopSignal !== undefined) {
        this.#signaled.add(keyOf(member));
        signalProcess(member.pid, this.#stopSignal);
      }
    }
    return members.length > 0;
  }

  /** Returns undefined if the machine doesn't list its processes. */
  #findMembers(): readonly ListedProcess[] | undefined {
    const all = listProcesses();
    const self = all.find(({ pid }) => pid === process.pid);
    if (self === undefined) return undefined;

    const younger = all.filter(({ startedAt }) => startedAt >= self.startedAt);
    const members = new Set(younger.filter((one) => this.#isMember(one)));
    // The loop also visits the processes that it adds.
    for (const { pid } of members) {
      for (const one of younger) if (one.parent === pid) members.add(one);
    }

    this.#known = new Set([...members].map(keyOf));
    // Waiting for a process that may not be signaled could take forever.
    return [...members].filter(({ pid }) => signalProcess(pid, 0));
  }

  #isMember(one: ListedProcess): boolean {
    if (one.group === this.#root || this.#known.has(keyOf(one))) return true;
    return this.#marker !== undefined && hasInEnvironment(one.pid, this.#marker);
  }
}
