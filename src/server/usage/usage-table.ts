/**
 * The table behind `rollcall usage`: when each token last used a subject (a service, key or
 * prepared query) through each agent. It has one row for each such combination, in bounded memory.
 *
 * The table never deletes a use. It merges rows into ones that say less: the agents of a token into
 * `MANY`, and its subjects into "other service", "other key" and "other query". So each token keeps
 * its last use, and a report can tell which subjects may be missing.
 */
import { DAY_MS, USAGE_DAYS } from "../../model/index.ts";

/** The precision of a row's last use. A call within this time after that use changes nothing. */
export const RESOLUTION_MS = 60_000;
/** The agent or the accessor of merged rows. */
export const MANY = "*";
/**
 * The start of a subject that a person has only looked at, as in `visit service web`. Such a row
 * matches no service or key, but the report on a leaked token still shows what the token has read.
 */
export const VISIT = "visit ";

/** The memory of a row without the characters of its names, as measured on Node 24. */
const ROW_BYTES = 224;
const AGENT_BYTES = 288;
/**
 * The estimated memory of a token that has only merged rows. The table's share of the memory does
 * not include these, because their number is that of the tokens in the state.
 */
const TOKEN_BYTES = 1024;
/**
 * The part of its share down to which a full table is merged, so that not each new row causes a
 * merge.
 */
const MERGED_RATIO = 0.95;
/**
 * The fraction of the table's memory in which deleted tokens keep their own rows. It is limited,
 * because logins create and delete tokens all the time.
 */
const DELETED_RATIO = 0.25;
/**
 * The memory for the deleted tokens that were used on a single day, and again for the rows of such
 * subjects. Jobs and logins leave these behind without end, so the limit does not grow with the
 * machine.
 */
const SHORT_LIVED_BYTES = 512 * 1024;
/**
 * The subject of the merged rows of short-lived services, keys and queries that no longer existed.
 * A Raft index from before the merge follows it. A name can come back, so these rows put in doubt
 * the verdicts on the records that were created after that index, but no others.
 */
const DELETED_SUBJECTS = "other deleted";

/** Returns the index in such a subject, or 0 if it has none. Undefined for other subjects. */
export const mergeIndexOf = (subject: string): number | undefined =>
  subject.startsWith(DELETED_SUBJECTS) ? Number(subject.slice(DELETED_SUBJECTS.length)) : undefined;

export interface LastUse {
  lastMs: number;
  /**
   * The days with a use, as bits. Bit N is set if there was a use N days before the day of
   * `lastMs`. Days begin at midnight UTC.
   */
  days: bigint;
  isDns: boolean;
  /** The last round of `UsageRecorder` in which a call was waiting; 0 for none. */
  watchRound: number;
}
export interface Row extends Readonly<LastUse> {
  /** The accessor of the token that made the calls, or "" if ACLs are disabled. */
  readonly accessor: string;
  /** The caller: `node NAME`, `address IP`, `MANY`, or "" if the server does not know it. */
  readonly agent: string;
  /**
   * The thing that was used: the subject of a `UsingCall`, a collective subject that starts with
   * "other", or "" for the calls without a subject.
   */
  readonly subject: string;
}

interface TokenRows {
  readonly byAgent: Map<string, Map<string, LastUse>>;
  sizeBytes: number;
}

export const dayOf = (wallMs: number): number => Math.floor(wallMs / DAY_MS);

/** Returns the bits of `days`, counted from another day. */
export const daysBefore = (day: number, { lastMs, days }: LastUse): bigint =>
  BigInt.asUintN(USAGE_DAYS, days << BigInt(Math.min(USAGE_DAYS, day - dayOf(lastMs))));

export function mergeUses(a: LastUse, b: LastUse): LastUse {
  const { lastMs, isDns } = a.lastMs > b.lastMs ? a : b;
  const days = daysBefore(dayOf(lastMs), a) | daysBefore(dayOf(lastMs), b);
  return { lastMs, days, isDns, watchRound: Math.max(a.watchRound, b.watchRound) };
}

/** Splits `service web` or `node n1` at its first space. */
export function kindAndName(text: string): readonly [kind: string, name: string] {
  const space = text.indexOf(" ");
  return space === -1 ? [text, ""] : [text.slice(0, space), text.slice(space + 1)];
}

function otherSubjectOf(subject: string): string {
  const [kind, name] = kindAndName(subject);
  if (subject.startsWith(VISIT)) return VISIT + otherSubjectOf(name);
  if (mergeIndexOf(subject) !== undefined) return DELETED_SUBJECTS;
  return kind === "" || kind === "other" ? subject : `other ${kind === "prefix" ? "key" : kind}`;
}

const VISIT_PREFIX = new RegExp(`^${VISIT}`);
const NO_USE: LastUse = { lastMs: 0, days: 0n, isDns: false, watchRound: 0 };

const sizeOfRow = (subject: string): number => ROW_BYTES + 2 * subject.length;
const latestFirst = (a: { lastMs: number }, b: { lastMs: number }): number => b.lastMs - a.lastMs;

const withoutAgent = (row: Row): Row => ({ ...row, agent: MANY });
const withoutDetails = (row: Row): Row => ({
  ...withoutAgent(row),
  subject: otherSubjectOf(row.subject),
});

/**
 * Copies a text, because a slice of a request would keep the whole request in memory. The copy is
 * not a slice of another text either, because V8 compares slices slowly.
 */
const copyOf = (text: string): string => JSON.parse(JSON.stringify(text)) as string;

export class UsageTable {
  readonly #tokens = new Map<string, TokenRows>();
  readonly #maxBytes: number;
  /** The first merge of deleted subjects on a day. All merges of that day share its rows. */
  #firstMerge: Readonly<{ day: number; index: number }> | undefined;
  sizeBytes = 0;

  constructor(maxBytes = Infinity) {
    this.#maxBytes = maxBytes;
  }

  find(accessor: string, agent: string, subject: string): LastUse | undefined {
    return this.#tokens.get(accessor)?.byAgent.get(agent)?.get(subject);
  }

  add(row: Row): void {
    this.#put(row);
    while (this.sizeBytes > this.#maxBytes) this.#mergeLargest();
  }

  accessors(): string[] {
    return [...this.#tokens.keys()];
  }

  rowsOf(accessor: string): Row[] {
    return [...(this.#tokens.get(accessor)?.byAgent ?? [])].flatMap(([agent, uses]) =>
      [...uses].map(([subject, use]) => ({ accessor, agent, subject, ...use })),
    );
  }

  /**
   * Merges the rows that no period can include, and those of the deleted tokens that do not fit.
   * The caller may wait at each step.
   */
  *expire(nowMs: number, isDeleted: (accessor: string) => boolean): Generator<void, void> {
    const isExpired = ({ lastMs }: LastUse): boolean => lastMs < nowMs - (USAGE_DAYS + 1) * DAY_MS;
    const deleted: Readonly<{ accessor: string; lastMs: number; isShortLived: boolean }>[] = [];
    for (const accessor of this.accessors()) {
      const rows = this.rowsOf(accessor);
      if (rows.some(isExpired)) {
        this.#rewrite(accessor, (row) => (isExpired(row) ? withoutDetails(row) : row));
      }
      if (accessor !== "" && accessor !== MANY && isDeleted(accessor)) {
        const { lastMs, days } = rows.reduce<LastUse>(mergeUses, NO_USE);
        deleted.push({ accessor, lastMs, isShortLived: days === 1n });
      }
      yield;
    }

    let [deletedBytes, shortLivedBytes] = [0, 0];
    for (const { accessor, lastMs, isShortLived } of deleted.toSorted(latestFirst)) {
      const sizeBytes = TOKEN_BYTES + (this.#tokens.get(accessor)?.sizeBytes ?? 0);
      if (isShortLived) shortLivedBytes += sizeBytes;
      const isExcess = isShortLived && shortLivedBytes > SHORT_LIVED_BYTES;
      if (!isExcess) deletedBytes += sizeBytes;
      const isOld = lastMs < nowMs - USAGE_DAYS * DAY_MS;
      if (isOld || isExcess || deletedBytes > DELETED_RATIO * this.#maxBytes) {
        this.#rewrite(accessor, (row) => ({ ...row, accessor: MANY }));
      }
      yield;
    }
  }

  /**
   * Merges the rows of the subjects that were used on a single day and no longer exist, except for
   * the latest ones. The caller may wait at each step.
   *
   * @param now the time, and the Raft index of the state
   * @param isDeleted gets a subject such as `service web`
   */
  *mergeDeletedSubjects(
    now: Readonly<{ wallMs: number; index: number }>,
    isDeleted: (subject: string) => boolean,
  ): Generator<void, void> {
    const candidates: Row[] = [];
    for (const accessor of this.accessors()) {
      for (const row of this.rowsOf(accessor)) {
        const subject = row.subject.replace(VISIT_PREFIX, "");
        const isNamed = subject !== otherSubjectOf(subject) && mergeIndexOf(subject) === undefined;
        if (row.days === 1n && isNamed && isDeleted(subject)) candidates.push(row);
        yield;
      }
    }

    let sizeBytes = 0;
    for (const row of candidates.toSorted(latestFirst)) {
      sizeBytes += sizeOfRow(row.subject);
      if (sizeBytes > SHORT_LIVED_BYTES) this.#mergeIntoDeleted(row, dayOf(now.wallMs), now.index);
      yield;
    }
  }

  #mergeIntoDeleted(row: Row, day: number, index: number): void {
    const token = this.#tokens.get(row.accessor);
    const uses = token?.byAgent.get(row.agent);
    // The row may have been renewed or merged since it was listed.
    if (token === undefined || uses?.get(row.subject)?.lastMs !== row.lastMs) return;
    uses.delete(row.subject);
    token.sizeBytes -= sizeOfRow(row.subject);
    this.sizeBytes -= sizeOfRow(row.subject);

    if (this.#firstMerge?.day !== day) this.#firstMerge = { day, index };
    this.#put({ ...row, subject: `${DELETED_SUBJECTS} ${this.#firstMerge.index}` });
  }

  #put({ accessor, agent, subject, lastMs, days, isDns, watchRound }: Row): void {
    let token = this.#tokens.get(accessor);
    if (token === undefined) {
      this.#tokens.set(accessor, (token = { byAgent: new Map(), sizeBytes: 0 }));
    }
    let addedBytes = 0;
    let uses = token.byAgent.get(agent);
    if (uses === undefined) {
      token.byAgent.set(copyOf(agent), (uses = new Map()));
      if (agent !== MANY) addedBytes += AGENT_BYTES + 2 * agent.length;
    }
    const [known, use] = [uses.get(subject), { lastMs, days, isDns, watchRound }];
    if (known !== undefined) uses.set(subject, mergeUses(known, use));
    else {
      uses.set(copyOf(subject), use);
      const isFullyMerged = agent === MANY && subject === otherSubjectOf(subject);
      if (!isFullyMerged) addedBytes += sizeOfRow(subject);
    }
    token.sizeBytes += addedBytes;
    this.sizeBytes += addedBytes;
  }

  #rewrite(accessor: string, change: (row: Row) => Row): void {
    const rows = this.rowsOf(accessor);
    this.sizeBytes -= this.#tokens.get(accessor)?.sizeBytes ?? 0;
    this.#tokens.delete(accessor);
    for (const row of rows) this.#put(change(row));
  }

  /**
   * Frees memory by merging rows. It starts with the token whose rows use the most memory, so that
   * one caller cannot displace the rows of another.
   */
  #mergeLargest(): void {
    const sizeOf = (accessor = ""): number => this.#tokens.get(accessor)?.sizeBytes ?? 0;
    const largestFirst = this.accessors().toSorted((a, b) => sizeOf(b) - sizeOf(a));
    const hasRoom = (): boolean => this.sizeBytes <= MERGED_RATIO * this.#maxBytes;
    for (const [at, accessor] of largestFirst.entries()) {
      this.#rewrite(accessor, withoutAgent);
      const next = largestFirst[at + 1];
      const isStillLargest = next === undefined || sizeOf(accessor) >= sizeOf(next);
      if (isStillLargest && !hasRoom()) this.#rewrite(accessor, withoutDetails);
      if (hasRoom()) return;
    }
  }
}
