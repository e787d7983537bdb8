/** A folder: its actions, its readers, and the table of its keys. */
import type { StateChange } from "@rollcall/client";
import { Download, Lock, Plus, Upload } from "lucide-static";
import { useMemo } from "preact/hooks";
import { agentSettings } from "../agent-settings.ts";
import { useLive } from "../api/live-query.ts";
import { useAllowed } from "../api/permission.ts";
import { token, isLoginOpen } from "../api/token.ts";
import { hrefOf, queryValue } from "../navigation/location.ts";
import { authorName } from "../changes/changes.ts";
import { Card } from "../components/card.tsx";
import { asArguments, commandLine } from "../components/command-line.ts";
import { countOf } from "../components/count-of.ts";
import { matchesFilter, needsFilter, TextFilter } from "../components/filters.tsx";
import { FirstStep, shownTarget } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { Menu } from "../components/menu.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Empty, Failure, Loading, PartialNote } from "../components/states.tsx";
import { Tabs } from "../components/tabs.tsx";
import { useUsage } from "../usage/read-usage.ts";
import { matchesUnused, UnknownNote, UnusedFilter, unusedPeriod } from "../usage/unused-filter.tsx";
import { DEFAULT_PERIOD, keyVerdicts, unknown } from "../usage/usage.ts";
import { UsedBy } from "../usage/used-by.tsx";
import { ValueView } from "../values/value-view.tsx";
import { FolderReaders } from "./folder-readers.tsx";
import { exportFolder, ImportDialog } from "./import-dialog.tsx";
import { DialogButton, FolderActions, KeyActions } from "./key-actions.tsx";
import { agoText } from "./key-history.tsx";
import { KeyTable, type KeyTableProps } from "./key-table.tsx";
import { LastDelete } from "./last-delete.tsx";
import { folderOf, isFolder, readNames } from "../api/read-entries.ts";
import { useRollouts, useValues, useWrites } from "./read-folder.ts";

type FolderProps = Readonly<{ dc: string; folder: string }>;

export function FolderView({ dc, folder }: FolderProps) {
  const { value, error, isPartial } = useLive(folder, (options) => readNames(folder, options));
  if (value !== undefined) return <Folder {...{ dc, folder, isPartial }} {...value} />;
  if (error === undefined) return <Loading title={folder || "Key/Value"} />;
  return (
    <Failure
      title="Can't load keys"
      error={error}
      needs={`\`key:list\`${folder && ` on \`${folder}\``}`}
    />
  );
}

type ListedProps = FolderProps &
  Readonly<{ names: readonly string[]; index: string; exists: boolean; isPartial: boolean }>;

function Folder({ dc, folder, names, index, exists, isPartial }: ListedProps) {
  const writes = useWrites(folder, index);
  const readers = useRollouts(folder, index);
  const page = { name: "kv", dc, path: folder } as const;
  const parent = folderOf(folder.slice(0, -1));

  return (
    <>
      <PageHeader
        title={
          <>
            <span class="parent-path">{parent}</span>
            {folder.slice(parent.length) || "Key/Value"}
          </>
        }
        detail={summaryOf(names, writes[0])}
      >
        <DialogButton dialog={(close) => <ImportDialog folder={folder} close={close} />}>
          <Icon of={Upload} /> Import…
        </DialogButton>
        {exists && (
          <button type="button" onClick={() => void exportFolder(folder)}>
            <Icon of={Download} /> Export
          </button>
        )}
        <a class="button primary" href={hrefOf({ name: "create-key", dc, folder })}>
          <Icon of={Plus} /> New key
        </a>
        {exists && (
          <Menu label="Folder actions">
            <a href={hrefOf(page, { unused: DEFAULT_PERIOD })}>Show unused keys</a>
            {folder !== "" && <FolderActions folder={folder} />}
          </Menu>
        )}
      </PageHeader>
      {folder !== "" && queryValue("tab") === "usage" ? (
        <>
          <Tabs
            label="Folder views"
            tabs={[
              { label: "Keys", href: hrefOf(page), isCurrent: false },
              { label: "Usage", href: hrefOf(page, { tab: "usage" }), isCurrent: true },
            ]}
          />
          <UsedBy question="key" name={folder} />
        </>
      ) : (
        <>
          <FolderReaders
            folder={folder}
            {...readers}
            hidden={names.length > 0 ? readers.hidden : "no"}
          />
          {exists && folder !== "" && <FolderValue folder={folder} index={index} />}
          <PartialNote isPartial={isPartial && names.length > 0} />
          {names.length === 0 ? (
            <NoKeys folder={folder} isPartial={isPartial} lastWrite={writes[0]} />
          ) : (
            <FilteredKeys {...{ dc, folder, names, index, writes }} rollouts={readers.rollouts} />
          )}
        </>
      )}
    </>
  );
}

/** Other clients can store a value under the name of a folder. */
function FolderValue({ folder, index }: Readonly<{ folder: string; index: string }>) {
  const entry = useValues([folder], index).value?.entries.get(folder);
  if (entry === undefined || entry.Value.length === 0) return null;
  return (
    <Card
      title={`Value of ${folder}`}
      action={
        <Menu label="Key actions" isPlain>
          <KeyActions entry={entry} canDelete />
        </Menu>
      }
    >
      <ValueView entry={entry} />
    </Card>
  );
}

/** Returns `8 keys and 1 folder. Last changed 5 min ago by deploy.` */
function summaryOf(names: readonly string[], last: StateChange | undefined): string {
  if (names.length === 0) return "";

  const folderCount = names.filter(isFolder).length;
  const keyCount = names.length - folderCount;
  const counts = [
    keyCount > 0 && countOf(keyCount, "key"),
    folderCount > 0 && countOf(folderCount, "folder"),
  ];
  const author = last && authorName(last);
  const changed = last?.Time
    ? ` Last changed ${agoText(last.Time)}${author && ` by ${author}`}.`
    : "";
  return `${counts.filter(Boolean).join(" and ")}.${changed}`;
}

/**
 * Returns the verdicts for the "unused" filter.
 *
 * @param period "" if that filter is off
 */
function useKeyVerdicts(folder: string, period: string) {
  const list = useUsage(period === "" ? undefined : { question: "keys", name: folder, period });
  // The list silently omits each group that the token may not read completely, so a top-level
  // folder in use could seem unused. The servers give a report on all keys only if they hide no
  // group. Its short period keeps that report small.
  const needsAllKeys = period !== "" && folder === "" && agentSettings.hasAcls;
  const allKeys = useUsage(needsAllKeys ? { question: "key", period: "1s" } : undefined);
  const usage = needsAllKeys && allKeys === undefined ? undefined : list;
  const folderDoubt = allKeys?.failure ?? "";
  const verdictOf = useMemo(() => {
    const failure = usage?.failure;
    if (failure !== undefined) return () => unknown(failure);
    return keyVerdicts(usage?.report?.Verdicts ?? [], folderDoubt);
  }, [usage, folderDoubt]);
  return { usage, verdictOf };
}

function FilteredKeys(props: KeyTableProps) {
  const { folder, names } = props;
  const period = unusedPeriod();
  const { usage, verdictOf } = useKeyVerdicts(folder, period);
  const shown = names.filter(
    (name) =>
      matchesFilter(name.slice(folder.length)) && (period === "" || matchesUnused(verdictOf(name))),
  );

  return (
    <>
      {(needsFilter(names.length) || period !== "") && (
        <div class="filters">
          <TextFilter label="Filter this folder" />
          <UnusedFilter />
        </div>
      )}
      {period !== "" && (
        <UnknownNote usage={usage} verdicts={names.map(verdictOf)} noun={["entry", "entries"]} />
      )}
      {shown.length > 0 ? (
        <KeyTable {...props} names={shown} />
      ) : (
        (period === "" || usage !== undefined) && (
          <div class="card">
            <Empty title="No matching keys" />
          </div>
        )
      )}
    </>
  );
}

function NoKeys({
  folder,
  isPartial,
  lastWrite,
}: Readonly<{ folder: string; isPartial: boolean; lastWrite: StateChange | undefined }>) {
  const isHidden = !useAllowed("key", `${folder}greeting`, "read") || isPartial;
  return (
    <>
      {isHidden ? (
        <div class="card">
          <Empty
            icon={Lock}
            title="No keys are visible"
            text="To see the keys in this folder, you need a token with `key:read`."
          >
            <button type="button" onClick={() => (isLoginOpen.value = true)}>
              {token.value === "" ? "Log in" : "Use another token"}
            </button>
          </Empty>
        </div>
      ) : (
        <LastDelete folder={folder} change={lastWrite} />
      )}
      {!isPartial && (
        <FirstStep
          title={
            isHidden
              ? "Store a key"
              : folder === ""
                ? "Store your first key"
                : "This folder has no keys"
          }
          text="Keys hold the settings that your apps read and watch. A slash in a key's name creates a folder. This command creates a key."
          command={commandLine("kv put", asArguments(`${folder}greeting`, "hello"), shownTarget())}
          needs="key:write"
          guide="docs/kv/keys.md"
        />
      )}
    </>
  );
}
