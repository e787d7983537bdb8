/**
 * The earlier versions of a key, which the servers keep: what changed when, and how to return to
 * it.
 */
import type { KvEntry, KvVersion, StateChange } from "@rollcall/client";
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { client } from "../api/connection.ts";
import { describeError, isForbidden } from "../api/errors.ts";
import { hrefOf } from "../navigation/location.ts";
import { parseTimeMs, wallMs } from "../browser.ts";
import { authorName } from "../changes/changes.ts";
import { Card } from "../components/card.tsx";
import { duration, momentOf } from "../components/time.ts";
import { useWrites } from "./read-folder.ts";
import { ValueDiff } from "../values/value-view.tsx";

/**
 * Returns the versions, latest first; none if the servers keep none, or the token may not write the
 * key. After any other failure, there is also its `error`.
 *
 * @param index of the current version: another one loads them again
 */
export function useVersions(name: string, index: number) {
  const [found, setFound] = useState<{ versions: readonly KvVersion[]; error?: Error }>({
    versions: [],
  });
  useEffect(() => {
    const stopped = new AbortController();
    client
      .peek()
      .kv.versions(name, { signal: stopped.signal })
      .then(
        (versions) => setFound({ versions }),
        (error: Error) => {
          const isExpected = stopped.signal.aborted || isForbidden(error);
          setFound(isExpected ? { versions: [] } : { versions: [], error });
        },
      );
    return () => stopped.abort();
  }, [name, index]);
  return found;
}

export const VersionsError = ({ error }: Readonly<{ error: Error }>) => (
  <p class="field-error pad">Can't load earlier versions: {describeError(error)}</p>
);

/**
 * Describes how long ago a time was.
 *
 * @param time as in RFC 3339
 * @returns `3 min ago`
 */
export const agoText = (time: string): string =>
  `${duration(Math.max(0, wallMs() - parseTimeMs(time)))} ago`;

/** Returns `deploy · 5 min ago`, or the part of it that is known. */
export function bylineOf({ index, time }: KvVersion, writes: readonly StateChange[]): string {
  const write = writes.find(({ Index }) => Index === index);
  return [write && authorName(write), time && agoText(time)].filter(Boolean).join(" · ");
}

/**
 * Returns what the write of a version did, or "" if that is unknown. A version does not say whether
 * it has created the key, and the list of versions can start later.
 */
export function actionOf(
  { entry, index }: KvVersion,
  previous: KvVersion | undefined,
  current: KvEntry | undefined,
  writes: readonly StateChange[],
): string {
  if (entry === undefined) return "Deleted";
  const write = writes.find(({ Index, Name }) => Index === index && Name === entry.Key);
  if (write?.Action === "created" || index === current?.CreateIndex) return "Created";
  if (previous !== undefined) return previous.entry ? "Changed" : "Created";
  return write?.Action === "changed" ? "Changed" : "";
}

export function HiddenVersions({ dc, name }: Readonly<{ dc: string; name: string }>) {
  return (
    <p class="pad detail">
      You need write access to this key to see earlier values.{" "}
      <a href={hrefOf({ name: "changes", dc }, { kind: "keys", filter: name, since: "30d" })}>
        See when it changed
      </a>
    </p>
  );
}

interface KeyHistoryProps {
  readonly name: string;
  readonly versions: readonly KvVersion[];
  /**
   * The stored key. The history lacks some deletions, such as that of an expired key, so the first
   * version is not always the current one.
   */
  readonly current: KvEntry | undefined;
  readonly restoreButton: (entry: KvEntry) => ComponentChildren;
}

/** Shows the versions of a key, each as its difference from the one before. */
export function KeyHistory({ name, versions, current, restoreButton }: KeyHistoryProps) {
  const writes = useWrites(name, String(versions[0]?.index));
  return (
    <Card title="History" note={String(versions.length)} class="key-history">
      <ol>
        {versions.map((version, at) => {
          const { entry, index, time } = version;
          const isCurrent = at === 0 && current !== undefined;
          const tag = isCurrent ? "Current" : actionOf(version, versions[at + 1], current, writes);
          return (
            <li key={index}>
              <div class="inline">
                <b>Version {index}</b>
                {tag !== "" && <span class="tag">{tag}</span>}
                <small class="grow truncate" title={time && momentOf(parseTimeMs(time))}>
                  {bylineOf(version, writes)}
                </small>
                {!isCurrent && entry && restoreButton(entry)}
              </div>
              {entry && (
                <ValueDiff
                  name={name}
                  before={versions[at + 1]?.entry?.Value}
                  after={entry.Value}
                />
              )}
            </li>
          );
        })}
      </ol>
    </Card>
  );
}
