/** Key/Value: the keys of a folder, and the open key beside them. */
import { useMemo } from "preact/hooks";
import { agentSettings } from "../api/agent-settings.ts";
import { columnWidths } from "../components/column-widths.ts";
import { asArguments, commandLine } from "../components/command-line.ts";
import { client } from "../api/connection.ts";
import { polled, useLive, type Read } from "../api/live-query.ts";
import { hrefOf, page as openPage, queryValue } from "../app/location.ts";
import { TextFilter } from "../components/filters.tsx";
import { FirstStep, shownTarget } from "../components/first-step.tsx";
import { FolderHeading } from "./folder-heading.tsx";
import { KeyView } from "./key-view.tsx";
import { lazy } from "../components/lazy.tsx";
import { Rows } from "../components/rows.tsx";
import { Failure, Loading, NothingVisible, PartialNote } from "../components/states.tsx";
import { matchesUnused, UnknownNote, UnusedFilter, unusedPeriod } from "../usage/unused-filter.tsx";
import { UsedBy } from "../usage/used-by.tsx";
import { useAllowed } from "../api/permission.ts";
import { useUsage } from "../usage/read-usage.ts";
import type { Page } from "../app/routes.ts";
import { keyVerdicts, unknown } from "../usage/usage.ts";

type KvPageType = Extract<Page, { name: "kv" }>;

const LastDelete = lazy("Undo", async () => (await import("./last-delete.tsx")).LastDelete, {
  isTab: true,
});

export function KvPage({ page }: { readonly page: KvPageType }) {
  const { dc, path } = page;
  const folder = path.slice(0, path.lastIndexOf("/") + 1);
  const isFolder = path === folder;
  return (
    <>
      <Crumbs page={page} />
      <div class={isFolder ? "" : "split"}>
        <Folder key={`${dc} ${folder}`} dc={dc} folder={folder} opened={path} />
        {!isFolder && <KeyView key={`${dc} ${path}`} dc={dc} name={path} />}
      </div>
    </>
  );
}

function Crumbs({ page: { dc, path } }: { readonly page: KvPageType }) {
  const folders = path.split("/").slice(0, -1);
  return (
    <nav class="crumbs" aria-label="Path">
      <a href={hrefOf({ name: "kv", dc, path: "" })}>Key/Value</a>
      {folders.map((name, i) => {
        const folder = `${folders.slice(0, i + 1).join("/")}/`;
        return (
          <a key={folder} href={hrefOf({ name: "kv", dc, path: folder })}>
            {name}
          </a>
        );
      })}
    </nav>
  );
}

interface FolderProps {
  readonly dc: string;
  readonly folder: string;
  readonly opened: string;
}

function Folder({ dc, folder, opened }: FolderProps) {
  const read: Read<readonly string[]> = async (options) => {
    const request = { ...options, path: folder, keys: true, separator: "/" };
    const answer = await client.peek().call("GET /v1/kv/:key", request);
    return { ...answer, value: (answer.value ?? []) as readonly string[] };
  };
  const readBesideKey = polled(read);
  const { value, error, isPartial } = useLive(`${dc} ${folder}`, (options) => {
    const current = openPage.peek();
    const isAlone = current.name === "kv" && current.path === folder;
    return isAlone ? read(options) : readBesideKey(options);
  });

  const title = folder === "" ? "Keys" : folder;
  if (value === undefined) {
    if (error === undefined) return opened === folder ? <Loading title={title} /> : <div />;
    return (
      <Failure
        title="The keys cannot be shown"
        error={error}
        needs={`\`key:list\` on \`${folder}\``}
      />
    );
  }

  const isOnly = opened === folder;
  const hasTabs = isOnly && folder !== "" && value.length > 0;
  const isUsage = hasTabs && queryValue("tab") === "usage";
  const page = { name: "kv", dc, path: folder } as const;
  return (
    <section
      class="folder"
      style={columnWidths(value, { name: (key) => key.slice(folder.length) })}
    >
      {isOnly && <FolderHeading dc={dc} folder={folder} count={value.length} />}
      {isOnly && <PartialNote isPartial={isPartial} />}
      {hasTabs && (
        <nav class="tabs" aria-label="Views of the folder">
          <a href={hrefOf(page)} aria-current={isUsage ? undefined : "page"}>
            Keys
          </a>
          <a href={hrefOf(page, { tab: "usage" })} aria-current={isUsage ? "page" : undefined}>
            Used by
          </a>
        </nav>
      )}
      {isUsage ? (
        <UsedBy question="key" name={folder} />
      ) : (
        <KeyList {...{ dc, folder, opened }} keys={value} />
      )}
    </section>
  );
}

/**
 * Returns the verdicts for the filter "unused".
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

interface KeyListProps extends FolderProps {
  readonly keys: readonly string[];
}

function KeyList({ dc, folder, opened, keys }: KeyListProps) {
  const isOnly = opened === folder;
  const filter = queryValue("filter");
  const wanted = filter.trim().toLowerCase();
  const isFolder = (key: string): boolean => key.endsWith("/");
  const period = isOnly ? unusedPeriod() : "";
  const { usage, verdictOf } = useKeyVerdicts(folder, period);

  const entries = keys.filter((key) => key !== folder);
  const shown = entries
    .filter((key) => key.slice(folder.length).toLowerCase().includes(wanted))
    .filter((key) => period === "" || matchesUnused(verdictOf(key)))
    .toSorted((a, b) => Number(isFolder(b)) - Number(isFolder(a)) || (a < b ? -1 : 1));

  return (
    <>
      {keys.length > 0 && (
        <div class="filters">
          <TextFilter label="Filter this folder" />
          {isOnly && <UnusedFilter />}
        </div>
      )}
      {period !== "" && (
        <UnknownNote usage={usage} verdicts={entries.map(verdictOf)} noun={["entry", "entries"]} />
      )}
      {isOnly && keys.length === 0 && <LastDelete folder={folder} />}
      {keys.length === 0 ? (
        <NoKeys folder={folder} />
      ) : shown.length === 0 ? (
        (period === "" || usage !== undefined) && (
          <p class="empty">{filter === "" ? "No key matches." : `No key matches "${filter}".`}</p>
        )
      ) : (
        <Rows
          label="Keys"
          columns={["", "Name"]}
          items={shown}
          keyOf={(key) => key}
          class="keys-list"
        >
          {(key) => (
            <>
              <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
                <path
                  class="line"
                  d={isFolder(key) ? "M1.5 13V3.5h4.5l1.5 2h7V13z" : "M4 1.5h5.5L12.5 5v9.5H4z"}
                />
              </svg>
              <span role="cell" class="name">
                <a
                  href={hrefOf(
                    { name: "kv", dc, path: key },
                    isFolder(key) || filter === "" ? {} : { filter },
                  )}
                  aria-current={key === opened ? "true" : undefined}
                >
                  {key.slice(folder.length)}
                </a>
              </span>
            </>
          )}
        </Rows>
      )}
    </>
  );
}

function NoKeys({ folder }: { readonly folder: string }) {
  const mayRead = useAllowed("key", `${folder}greeting`, "read");
  return (
    <>
      {!mayRead && folder === "" && (
        <NothingVisible title="No keys are visible" needs="`key:read`" />
      )}
      <FirstStep
        title={folder === "" ? "Store your first key" : "This folder has no keys"}
        text="Keys hold settings that your programs read, and watch for changes. A slash in the name of a key makes a folder. This command creates a key."
        command={commandLine("kv put", asArguments(`${folder}greeting`, "hello"), shownTarget())}
        needs="key:write"
        guide="docs/kv/keys.md"
      />
    </>
  );
}
