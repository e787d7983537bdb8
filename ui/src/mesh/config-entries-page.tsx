/** The config entries of all kinds. */
import { type ConfigKind } from "@rollcall/client";
import { Plus } from "lucide-static";
import { reasonOf } from "../api/errors.ts";
import { agentSettings } from "../agent-settings.ts";
import { columnWidths } from "../components/column-widths.ts";
import { commandLine } from "../components/command-line.ts";
import { CONFIG_KINDS, StoredEntry } from "./config-entries.ts";
import { client } from "../api/connection.ts";
import { useLive, withoutIndex, type ReadOptions } from "../api/live-query.ts";
import { hrefOf } from "../navigation/location.ts";
import { matchesFilter, needsFilter, TextFilter } from "../components/filters.tsx";
import { FirstStep, shownTarget } from "../components/first-step.tsx";
import { Rows } from "../components/rows.tsx";
import { Empty, Failure, Loading, PartialNote } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Icon } from "../components/icon.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { ServicesTabs } from "../components/services-tabs.tsx";
import "./config-entries-page.css";

async function readKind(kind: ConfigKind, options: ReadOptions) {
  try {
    const answer = await client
      .peek()
      .call("GET /v1/config/:kindAndName", { ...options, path: kind });
    const entries = (answer.value ?? []) as readonly object[];
    return { ...answer, value: entries.map((entry) => new StoredEntry(kind, entry)) };
  } catch (error) {
    // Servers of older versions of Consul lack some kinds.
    if (reasonOf(error) !== "config-kind-unknown") throw error;
    return { value: [], index: "", text: "", isPartial: false };
  }
}

/**
 * Reads the entries of all kinds. It waits with a blocking query for one kind, which a change of
 * any entry ends.
 */
async function readEntries(options: ReadOptions) {
  const { index } = await readKind("proxy-defaults", options);
  const kinds = Object.keys(CONFIG_KINDS) as ConfigKind[];
  const answers = await Promise.all(kinds.map((kind) => readKind(kind, withoutIndex(options))));
  return {
    index,
    value: answers.flatMap(({ value }) => value),
    text: answers.map(({ text }) => text).join(""),
    isPartial: answers.some(({ isPartial }) => isPartial),
  };
}

function titleOf(entries: readonly StoredEntry[]): string {
  const count = (n: number): string =>
    n === 1 ? "1 config entry" : `${n.toLocaleString("en")} config entries`;
  const failing = entries.filter(({ problems }) => problems.length > 0).length;
  if (failing > 0) return `${count(failing)} ${failing === 1 ? "needs" : "need"} attention`;
  if (entries.length > 0) return count(entries.length);
  return agentSettings.hasAcls ? "No config entries are visible" : "No config entries yet";
}

export function ConfigEntriesPage({ dc }: { readonly dc: string }) {
  const { value: entries, error, isPartial } = useLive(dc, readEntries);
  if (entries === undefined) {
    if (error === undefined) return <Loading title="Config entries" />;
    return <Failure title="Can't load config entries" error={error} needs="`mesh:read`" />;
  }

  const keyOf = ({ kind, name }: StoredEntry): string => `${kind}/${name}`;
  const shown = entries
    .filter((entry) => matchesFilter(keyOf(entry)))
    .toSorted(
      (a, b) =>
        Math.sign(b.problems.length) - Math.sign(a.problems.length) || a.name.localeCompare(b.name),
    );

  return (
    <>
      <PageHeader
        title={titleOf(entries)}
        detail="Protocols, routes and gateways for the service mesh."
      >
        <a
          class="button primary"
          href={hrefOf({ name: "config-entry", dc, kind: "service-defaults", entry: "" })}
        >
          <Icon of={Plus} />
          New entry
        </a>
      </PageHeader>
      <ServicesTabs />
      <PartialNote isPartial={isPartial} />
      {needsFilter(entries.length) && (
        <div class="filters" role="search">
          <TextFilter label="Filter by name or kind" />
        </div>
      )}
      {entries.length === 0 ? (
        <FirstEntry />
      ) : shown.length === 0 ? (
        <Empty title="No matching entries" />
      ) : (
        <Rows
          label="Config entries"
          columns={["", "Name", "Kind", "Purpose or problem"]}
          items={shown}
          keyOf={keyOf}
          stateOf={({ ModifyIndex }) => String(ModifyIndex)}
          class="mesh-list"
          widths={columnWidths(entries, { name: ({ name }) => name })}
        >
          {({ kind, name, problems: [problem] }) => (
            <>
              {problem !== undefined && <StatusIcon status="warning" label="" />}
              <span role="cell" class="name">
                <a
                  href={hrefOf({ name: "config-entry", dc, kind, entry: name })}
                  aria-label={`${kind}/${name}`}
                >
                  {name}
                </a>
              </span>
              <span role="cell">{kind}</span>
              <span role="cell" class="reason">
                {problem ?? CONFIG_KINDS[kind].purpose}
              </span>
            </>
          )}
        </Rows>
      )}
    </>
  );
}

function FirstEntry() {
  const entry = 'Kind = "service-defaults", Name = "example", Protocol = "http"';
  return (
    <FirstStep
      title="Configure the service mesh"
      text="Config entries define protocols, routes and gateways for the service mesh. This command declares that the `example` service speaks HTTP, which enables path-based routing."
      command={`echo '${entry}' | ${commandLine("config write", ["-"], shownTarget())}`}
      needs="service:write"
      guide="docs/mesh/routing.md"
    />
  );
}
