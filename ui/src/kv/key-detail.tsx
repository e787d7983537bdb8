/** The expanded row of a key: its value or last change, beside its latest versions. */
import type { KvEntry, KvVersion, StateChange } from "@rollcall/client";
import { Pencil } from "lucide-static";
import { useMemo, useState } from "preact/hooks";
import { revisionOfKeys, settingKeysOf } from "../../../src/status/index.ts";
import { writeObstacle } from "../api/connection.ts";
import { useAllowed } from "../api/permission.ts";
import { hrefOf, open } from "../navigation/location.ts";
import { UndoButton } from "../changes/undo-button.tsx";
import { Card, MoreLink } from "../components/card.tsx";
import { countOf } from "../components/count-of.ts";
import { Icon } from "../components/icon.tsx";
import { Segmented } from "../components/tabs.tsx";
import { actionOf, bylineOf, HiddenVersions, useVersions, VersionsError } from "./key-history.tsx";
import { editOf, useKeyDraft } from "./key-edit.ts";
import { useReplication, type FolderRollout } from "./read-folder.ts";
import { ValueDiff, ValueView } from "../values/value-view.tsx";

const VERSIONS_MAX = 4;

interface KeyDetailProps {
  readonly dc: string;
  readonly entry: KvEntry;
  readonly writes: readonly StateChange[];
  readonly rollouts: readonly FolderRollout[];
}

export function KeyDetail({ dc, entry, writes, rollouts }: KeyDetailProps) {
  const { Key: name, ModifyIndex } = entry;
  const href = hrefOf({ name: "kv", dc, path: name });
  const [view, setView] = useState("change");
  const isWritable = useAllowed("key", name, "write");
  const source = useReplication(name);
  const canChange = isWritable && source === undefined;

  const { versions, error } = useVersions(name, ModifyIndex);
  const previous = versions[0]?.index === ModifyIndex ? versions[1]?.entry : undefined;
  const counts = useMemo(() => countInstances(name, versions, rollouts), [versions, rollouts]);

  const draft = useKeyDraft(name);
  const edit = (): void => {
    draft.set(draft.value ?? editOf(entry));
    open(href);
  };

  return (
    <div role="cell" class="key-detail" aria-colspan={5}>
      <div class="card">
        <header>
          {previous === undefined ? (
            <h2>Value</h2>
          ) : (
            <Segmented
              label="View"
              value={view}
              options={[
                ["value", "Value"],
                ["change", "Last change"],
              ]}
              onChange={setView}
            />
          )}
          <span class="inline end">
            {!canChange && (
              <span class="tag">{source ? `Copied from ${source.From}` : "Read only"}</span>
            )}
            {canChange && previous && (
              <UndoButton needs={[["key", name]]} index={ModifyIndex} subject={name} />
            )}
            {canChange && (
              <button
                type="button"
                class="small"
                data-key="e"
                disabled={writeObstacle.value !== ""}
                title={writeObstacle.value}
                onClick={edit}
              >
                <Icon of={Pencil} /> Edit
              </button>
            )}
          </span>
        </header>
        {previous && view === "change" ? (
          <ValueDiff name={name} before={previous.Value} after={entry.Value} />
        ) : (
          <ValueView entry={entry} />
        )}
      </div>
      <Card
        title="History"
        action={<MoreLink href={href}>{isWritable ? "All versions" : "Open key"}</MoreLink>}
      >
        <ol class="list">
          {versions.slice(0, VERSIONS_MAX).map((version, at) => (
            <li key={version.index}>
              <span class="version-name">Version {version.index}</span>
              <small class="grow truncate">{bylineOf(version, writes)}</small>
              {counts[at] ? (
                <small class={at === 0 ? "is-latest" : "warning"}>
                  On {countOf(counts[at], "instance")}
                </small>
              ) : (
                <small>{actionOf(version, versions[at + 1], entry, writes)}</small>
              )}
            </li>
          ))}
        </ol>
        {error && <VersionsError error={error} />}
        {!isWritable && <HiddenVersions dc={dc} name={name} />}
      </Card>
    </div>
  );
}

/**
 * Returns how many instances run each version of a key. Instances report only one revision for all
 * their settings, so there are no counts while one of them differs in another key, or leaves keys
 * out with `-env`.
 */
function countInstances(
  name: string,
  versions: readonly KvVersion[],
  rollouts: readonly FolderRollout[],
): readonly number[] {
  const places = rollouts.flatMap(({ folders, instances, state }) => {
    if (state === "unknown" || folders.length === 0) return [-1];
    const hashWith = (entry: KvEntry | undefined): string => {
      const keys = settingKeysOf(
        folders.map(({ prefix, entries }) => {
          const others = entries.filter(({ Key }) => Key !== name);
          return {
            prefix,
            entries: entry && name.startsWith(prefix) ? [...others, entry] : others,
          };
        }),
      );
      return revisionOfKeys([...new Map(keys.map((key) => [key.name, key.entry])).values()]);
    };
    const hashes = versions.slice(0, VERSIONS_MAX).map(({ entry }) => hashWith(entry));
    // Instances ignore some keys, such as those whose names start with a dot.
    if (hashes[0] === hashWith(undefined)) return [];
    return instances.map(({ version }) => hashes.indexOf(version));
  });
  if (places.includes(-1)) return [];
  return versions.map((_, at) => places.filter((place) => place === at).length);
}
