/** Follows the keys under an instance's prefixes, and turns them into settings. */
import type { DirEntry } from "../../model/index.ts";
import { messageOf } from "../../errors/index.ts";
import { backoffMs, followQuery } from "../../platform/index.ts";
import {
  RETRY_KEY,
  revisionOf,
  revisionOfKeys,
  settingKeysOf,
  settingsOf,
  type Folder,
} from "../../status/index.ts";
import { lacksPermission, parseResponse, type AgentApi } from "../agent-api.ts";
import { RunError, type App, type RunOptions } from "../run-options.ts";
import { Warning } from "../warning.ts";
import type { Input } from "./messages.ts";
import type { Keys } from "./progress.ts";

/** The size limit of all names and values together. */
const KEYS_MAX_BYTES = 1024 * 1024;
/** Leaves room for base64, and for the other fields of a few thousand keys. */
const RESPONSE_MAX_BYTES = 2 * KEYS_MAX_BYTES;
const TOO_LARGE = "the keys exceed 1 MB. Delete those that aren't settings";

const WAIT_MS = 60_000;
/** Covers the agent's random addition to the wait, and its 7 s of waiting for a leader. */
const MARGIN_MS = 15_000;
/** How long an instance without saved settings waits for a leader, before a stale read. */
const LEADER_WAIT_MS = 2000;
/** The pause between reads, which bounds the work that a busy prefix causes. */
const READ_GAP_MS = 200;
const RETRY_MAX_MS = 4000;
const URGENT_RETRY_MAX_MS = 1000;

/** The entries under a prefix, with the index of their last change. */
type Listing = Folder<DirEntry> & Readonly<{ index: number }>;

/** A listing, or why the instance can't have it. */
type Content = Listing | string;

interface Follower {
  readonly api: AgentApi;
  /** Whether the app can't start without a read, so that a stale one is better than none. */
  readonly acceptsStale: boolean;
  readonly onInput: (input: Input) => void;
}

/** Passes the keys after each change, until the signal aborts. An outage passes nothing. */
export function followKeys(follower: Follower, options: RunOptions): void {
  const { prefixes, app, log } = options;
  const contents: (Content | undefined)[] = prefixes.map(() => undefined);
  const warning = new Warning(log);

  function onContent(at: number, content: Content): void {
    contents[at] = content;
    if (contents.includes(undefined)) return;

    const keys =
      contents.find((one) => typeof one === "string") ?? keysOf(contents as Listing[], app);
    if (typeof keys === "string") {
      warning.raise(`ignoring the keys: ${keys}`);
      return follower.onInput({ kind: "unreadable-keys", reason: keys });
    }

    if (keys.settings === undefined) warning.raise(`ignoring the keys: ${keys.note}`);
    else if (keys.note === "") warning.clear();
    else warning.raise(keys.note);
    follower.onInput({ kind: "keys", keys });
  }

  for (const [at, prefix] of prefixes.entries()) {
    void followPrefix(follower, options, prefix, (content) => onContent(at, content));
  }
}

function followPrefix(
  { api, acceptsStale }: Follower,
  { platform, signal, log }: RunOptions,
  prefix: string,
  onContent: (content: Content) => void,
): Promise<void> {
  const warning = new Warning(log);
  let isUrgent = acceptsStale;
  let isStale = false;

  return followQuery(platform.clock, signal, {
    gapMs: READ_GAP_MS,
    retryMs: (failureCount) =>
      backoffMs(failureCount, {
        firstMs: READ_GAP_MS,
        maxMs: isUrgent ? URGENT_RETRY_MAX_MS : RETRY_MAX_MS,
      }),
    read: async (index) => {
      const timeoutMs = isUrgent && !isStale ? LEADER_WAIT_MS : MARGIN_MS;
      const result = await readPrefix(api, prefix, { stale: isStale, index, timeoutMs, signal });
      const nextIndex = isStale ? 0 : result.index;
      isUrgent = false;
      isStale = false;
      warning.clear(`Reading ${prefix} again`);
      onContent(result.content);
      return nextIndex;
    },
    onError: (error, failureCount) => {
      // A stale result could undo a change, so only an app that can't start otherwise gets one.
      isStale = isUrgent && failureCount % 2 === 1;
      if (error instanceof RunError && !error.isTransient) onContent(error.message);
      else if (failureCount > 2) warning.raise(`cannot read ${prefix}: ${messageOf(error)}`);
    },
  });
}

/**
 * Reads a prefix. Unless `index` is 0, it first waits for a change.
 *
 * @throws {RunError}
 */
async function readPrefix(
  api: AgentApi,
  prefix: string,
  read: { stale: boolean; index: number; timeoutMs: number; signal: AbortSignal },
): Promise<{ index: number; content: Content }> {
  const needs = `key:read on all keys under ${prefix}`;
  const { stale, timeoutMs, signal } = read;
  const blocking = read.index === 0 ? {} : { index: read.index, wait: `${WAIT_MS}ms` };
  const response = await api
    .within({ needs, timeoutMs: timeoutMs + (read.index === 0 ? 0 : WAIT_MS), signal })
    .request("GET /v1/kv/:key", {
      path: prefix,
      query: { recurse: true, stale, ...blocking },
      bodyMaxBytes: RESPONSE_MAX_BYTES,
    });

  const index = Number(response.index) || 1;
  if (response.isTooLarge) return { index, content: TOO_LARGE };
  if (response.isPartial) throw lacksPermission(needs);
  if (response.status === 200) {
    return { index, content: { prefix, index, entries: parseResponse(response) ?? [] } };
  }

  // An agent doesn't always report hidden keys, but it always refuses to read a single one.
  const single = { path: prefix, query: { stale } };
  await api.within({ needs, timeoutMs, signal }).request("GET /v1/kv/:key", single);
  return { index, content: { prefix, index, entries: [] } };
}

/** Returns the settings of all prefixes together, or a problem if they are too large. */
function keysOf(folders: readonly Listing[], app: App): Keys | string {
  const all = settingKeysOf(folders);
  const sizes = all.map(({ name, value }) => name.length + value.length);
  if (sizes.reduce((sum, size) => sum + size, 0) > KEYS_MAX_BYTES) return TOO_LARGE;

  const winners = new Map(all.map(({ name, entry }) => [name, entry.Key]));
  const notes: string[] = [];
  const used = all.filter(({ name, entry: { Key } }) => {
    const winner = winners.get(name);
    const reason = winner === Key ? app.whyIgnored(name) : `${winner} overrides it`;
    if (reason !== undefined) notes.push(`${Key} doesn't reach the app, because ${reason}`);
    return reason === undefined;
  });

  const entries = used.map(({ entry }) => entry);
  const retries = folders.flatMap((one) =>
    one.entries.filter(({ Key }) => Key === one.prefix + RETRY_KEY),
  );
  const listIndex = Math.max(...folders.map(({ index }) => index));
  const earlier = entries.filter(({ ModifyIndex }) => ModifyIndex < listIndex);
  const creations = all.map(({ entry }) => ({ Key: entry.Key, ModifyIndex: entry.CreateIndex }));
  const marks = {
    revision: revisionOf(folders),
    attempt: revisionOfKeys([...entries, ...retries]),
    listIndex,
    priorIndex: earlier.reduce((max, { ModifyIndex }) => Math.max(max, ModifyIndex), 0),
    keySet: revisionOfKeys(creations),
    priorKeySet: revisionOfKeys(creations.filter(({ ModifyIndex }) => ModifyIndex < listIndex)),
  };

  const pairs = used.map(({ name, value }) => [name, value] as const);
  const settings = settingsOf(pairs, revisionOfKeys(entries));
  const names = folders.map(({ prefix }) => prefix).join(" or ");
  const problem =
    pairs.length === 0 ? (notes[0] ?? `there are no keys under ${names}`) : app.validate(settings);
  if (problem !== undefined) return { ...marks, settings: undefined, note: problem };
  return { ...marks, settings, note: notes.join("; ") };
}
