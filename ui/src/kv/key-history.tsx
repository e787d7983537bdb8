/**
 * The earlier versions of a key, which the servers keep: what changed when, and how to return to
 * it.
 */
import type { KvEntry, KvVersion } from "@rollcall/client";
import { useEffect, useState } from "preact/hooks";
import { parseTimeMs, wallMs } from "../browser.ts";
import { client } from "../api/connection.ts";
import { textOf } from "./kv-value.ts";
import { dayOf, duration, timeOfDay } from "../components/time.ts";
import { DiffView } from "../editor/diff-view.tsx";

/**
 * Returns the versions, latest first; none if the servers keep none, or the token may not write the
 * key.
 *
 * @param index of the current version: another one loads them again
 */
export function useVersions(name: string, index: number): readonly KvVersion[] {
  const [versions, setVersions] = useState<readonly KvVersion[]>([]);
  useEffect(() => {
    const stopped = new AbortController();
    client
      .peek()
      .kv.versions(name, { signal: stopped.signal })
      .then(setVersions, () => setVersions([]));
    return () => stopped.abort();
  }, [name, index]);
  return versions;
}

/**
 * Describes how long ago a time was.
 *
 * @param time as in RFC 3339
 * @returns `3 min ago`
 */
export const agoText = (time: string): string =>
  `${duration(Math.max(0, wallMs() - parseTimeMs(time)))} ago`;

interface KeyHistoryProps {
  readonly versions: readonly KvVersion[];
  /**
   * The history lacks some deletions, such as that of an expired key. The first version is then not
   * the current one.
   */
  readonly keyExists: boolean;
  /** Opens an earlier version for a review; undefined if the key cannot be written. */
  readonly restore: ((entry: KvEntry) => void) | undefined;
}

/** Shows the versions of a key, each as its difference from the one before. */
export function KeyHistory({ versions, keyExists, restore }: KeyHistoryProps) {
  return (
    <section class="history">
      <h2>
        History <small>{versions.length}</small>
      </h2>
      <ol>
        {versions.map((version, at) => (
          <li key={version.index}>
            <VersionHeading
              version={version}
              earlier={versions[at + 1]}
              isCurrent={at === 0 && keyExists}
              restore={restore}
            />
            <Difference before={versions[at + 1]?.entry} after={version.entry} />
          </li>
        ))}
      </ol>
    </section>
  );
}

interface VersionHeadingProps {
  readonly version: KvVersion;
  readonly earlier: KvVersion | undefined;
  readonly isCurrent: boolean;
  readonly restore: KeyHistoryProps["restore"];
}

function VersionHeading({ version, earlier, isCurrent, restore }: VersionHeadingProps) {
  const { entry, time, index } = version;
  const action =
    entry === undefined ? "Deleted" : earlier?.entry === undefined ? "Written" : "Changed";
  const when =
    time === undefined
      ? `at index ${index}`
      : `${agoText(time)}, ${dayOf(parseTimeMs(time))} ${timeOfDay(parseTimeMs(time))}`;
  const isText = entry !== undefined && textOf(entry.Value) !== undefined;
  return (
    <div class="heading">
      <h3>
        {action} {when}
      </h3>
      {!isCurrent && isText && restore !== undefined && (
        <button type="button" onClick={() => restore(entry)}>
          Restore...
        </button>
      )}
    </div>
  );
}

interface DifferenceProps {
  readonly before: KvEntry | undefined;
  readonly after: KvEntry | undefined;
}

function Difference({ before, after }: DifferenceProps) {
  if (after === undefined) return null;
  const old = before === undefined ? "" : textOf(before.Value);
  const text = textOf(after.Value);
  if (old === undefined || text === undefined) {
    return <p class="detail">Binary, {after.Value.length.toLocaleString("en")} bytes</p>;
  }
  return <DiffView before={old} after={text} />;
}
