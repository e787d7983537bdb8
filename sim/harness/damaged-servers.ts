/**
 * Damages files, and limits damage to a minority of the voters, so that a good copy exists. A
 * server counts from its damage until it is current again and its files are whole. A running server
 * does not read most of its files: only its next start shows that.
 */
import { DAMAGE_KINDS, drawDamage, type SimRandom } from "../../src/platform/sim/index.ts";
import type { FaultTarget } from "./nemesis.ts";
import { pick } from "./pick.ts";

interface DamageTarget extends FaultTarget {
  readonly startCount: number;
  readonly isCurrent: boolean;
}

/**
 * Which servers may have damaged files. With `any`, all copies can be lost, so that only safety
 * must hold.
 */
export type DamageScope = "minority" | "any";

interface Injected {
  readonly path: string;
  /** Whether the server may not have noticed it yet. */
  readonly isLatent: () => boolean;
}

/** The pairs of files that protect each other. A server does not lose both at a time. */
const PAIRS = [
  [/\/wal\/manifest/, /\/wal\/(?!manifest)/],
  [/\/damage\.json/, /\/lost\.json/],
  [/\/data\/node-id/, /\/raft\/node-id/],
] as const;
const MARK = /\/(damage|lost)\.json$/;
/** The files with the data, which get half of the damage. */
const DATA = /\.wal$|\/state\.bin$/;

export class DamagedServers<Target extends DamageTarget> {
  /** All files that were damaged. */
  readonly history: { readonly target: Target; readonly path: string }[] = [];
  readonly #voters: readonly Target[];
  readonly #scope: DamageScope;
  readonly #random: SimRandom;
  readonly #injected = new Map<Target, readonly Injected[]>();

  constructor(voters: readonly Target[], scope: DamageScope, random: SimRandom) {
    this.#voters = voters;
    this.#scope = scope;
    this.#random = random;
  }

  mayDamage(target: Target): boolean {
    for (const [server, injected] of this.#injected) {
      if (!server.isCurrent || injected.some(({ isLatent }) => isLatent())) continue;
      const paths = [...server.disk.filesBelow("/").keys()];
      if (!paths.some((path) => MARK.test(path))) this.#injected.delete(server);
    }
    if (this.#scope === "any") return true;
    const damaged = this.#voters.filter((voter) => voter === target || this.#injected.has(voter));
    return damaged.length < this.#voters.length / 2;
  }

  add(target: Target, isLatent: () => boolean, path = ""): void {
    this.#injected.set(target, [...(this.#injected.get(target) ?? []), { path, isLatent }]);
  }

  /**
   * Damages a random file, and returns a description. Each kind of file is equally likely, however
   * many files it has.
   *
   * @param among limits the paths
   */
  damageFile(target: Target, among = /./): string {
    const { disk, startCount } = target;
    const random = this.#random;
    const all = [...disk.filesBelow("/").keys()].filter(
      (path) => among.test(path) && this.#mayHit(target, path),
    );
    const data = all.filter((path) => DATA.test(path));
    const paths = data.length > 0 && random.chance(0.5) ? data : all;
    if (paths.length === 0) return "no file";
    const kind = pick(random, [...new Set(paths.map(kindOf))]);
    const ofKind = paths.filter((path) => kindOf(path) === kind);
    // The newest one is the last.
    const path = pick(random, random.chance(0.5) ? ofKind.slice(-1) : ofKind);
    const damage = drawDamage(pick(random, DAMAGE_KINDS), disk.peek(path), random);
    disk.damage(path, damage);
    this.history.push({ target, path });
    this.add(target, () => target.startCount === startCount, path);
    return `${path} ${JSON.stringify(damage)}`;
  }

  #mayHit(target: Target, path: string): boolean {
    if (path.includes("/damaged/")) return false;
    return !(this.#injected.get(target) ?? []).some(({ path: earlier }) =>
      PAIRS.some(
        ([a, b]) => (a.test(path) && b.test(earlier)) || (b.test(path) && a.test(earlier)),
      ),
    );
  }
}

function kindOf(path: string): string {
  return path.replaceAll(/[\da-f-]{8,}/g, "");
}
