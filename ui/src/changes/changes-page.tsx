/** The page of recent changes, latest first. */
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { parseTimeMs, wallMs } from "../browser.ts";
import {
  CHANGE_GROUPS,
  changeLines,
  changesTitle,
  kindsOf,
  matchesLine,
  possibleMatches,
  WINDOWS,
  type ChangeLine,
  type ChangeWindow,
  type RecordedChanges,
} from "./changes.ts";
import { commandLine } from "../components/command-line.ts";
import { reloadQueries } from "../api/live-query.ts";
import { queryValue, setQueryValue, urlOf } from "../navigation/location.ts";
import { CopyButton } from "../components/copy-button.tsx";
import { TextFilter } from "../components/filters.tsx";
import { FirstStep, shownTarget } from "../components/first-step.tsx";
import { useHold } from "../components/held-order.ts";
import { Failure, Loading } from "../components/states.tsx";
import { agentSettings } from "../agent-settings.ts";
import { useAllowed } from "../api/permission.ts";
import { PageHeader } from "../components/page-header.tsx";
import { ChangeTable } from "./change-table.tsx";
import { useRecentChanges } from "./read-history.ts";
import { momentOf } from "../components/time.ts";

/** A link to an old change loads at most this many pages. */
const LINKED_PAGES_MAX = 10;
/** The text filter loads at most this many pages by itself, which bounds the memory of the tab. */
const SEARCHED_PAGES_MAX = 50;

/** Returns whether all changes of the selected time are loaded. */
const coversWindow = ({ changes, next }: RecordedChanges): boolean =>
  next === "" ||
  parseTimeMs(changes.at(-1)?.Time ?? "") < startOf(windowOf(queryValue("since", "1h")));

/**
 * The servers cannot search for a text, so the text filter needs all changes of the selected time.
 */
const needsOlder = (loaded: RecordedChanges & { readonly pageCount: number }): boolean =>
  queryValue("filter").trim() !== "" &&
  loaded.pageCount < SEARCHED_PAGES_MAX &&
  !coversWindow(loaded);

export function ChangesPage({ dc }: { readonly dc: string }) {
  const wantedPages = useRef(1);
  const { value, error } = useRecentChanges(kindsOf(queryValue("kind")), (loaded) => {
    const { changes, pageCount } = loaded;
    const isLinkOlder = Number(queryValue("at", "Infinity")) < (changes.at(-1)?.Index ?? 0);
    return (
      needsOlder(loaded) ||
      pageCount < Math.max(wantedPages.current, isLinkOlder ? LINKED_PAGES_MAX : 0)
    );
  });
  const isSearching = value !== undefined && error === undefined && needsOlder(value);
  useEffect(() => {
    if (isSearching) reloadQueries();
  }, [isSearching]);
  const loadOlder = (): void => {
    wantedPages.current = (value?.pageCount ?? 0) + 1;
    reloadQueries();
  };
  // The filters keep the focus while another kind loads.
  const last = useRef(value);
  last.current =
    value ??
    (error === undefined && last.current
      ? { ...last.current, changes: [], next: "loading" }
      : undefined);
  if (last.current !== undefined) {
    return <ChangeList {...{ dc, loadOlder, isSearching }} recorded={last.current} />;
  }
  if (error === undefined) return <Loading title="Changes" />;
  return <Failure title="Can't load changes" error={error} needs="`node:read`" />;
}

interface ChangeListProps {
  readonly dc: string;
  readonly recorded: RecordedChanges;
  readonly loadOlder: () => void;
  readonly isSearching: boolean;
}

function ChangeList({ dc, recorded, loadOlder, isSearching }: ChangeListProps) {
  const { isHeld, handlers } = useHold();
  const shown = useRef(recorded);
  const [, repaint] = useState(0);
  const showNew = (): void => {
    shown.current = recorded;
    repaint((n) => n + 1);
  };
  // New lines would move the others under the pointer.
  if (!isHeld || recorded.changes[0] === shown.current.changes[0]) shown.current = recorded;
  const lastShown = shown.current.changes[0]?.Index ?? 0;
  const waiting = recorded.changes.filter(({ Index }) => Index > lastShown).length;

  const filter = queryValue("filter").trim().toLowerCase();
  const kind = queryValue("kind");
  const at = queryValue("at");
  const window = windowOf(queryValue("since", "1h"));
  const startMs = startOf(window);
  const { next } = shown.current;
  const ofKind = useMemo(() => changeLines(shown.current, dc), [shown.current, dc]).filter(
    ({ group }) => group === "gap" || kind === "" || kind === group,
  );
  const matching = ofKind.filter((line) => line.group === "gap" || matchesLine(line, filter));
  const possible = possibleMatches(ofKind, filter).filter(({ atMs }) => !(atMs < startMs));
  // A change without a time may belong to any time.
  const lines = matching.filter(({ atMs, index }) => !(atMs < startMs) || at === String(index));
  const earlierCount =
    countOf(matching.filter(({ atMs }) => !(atMs < startOf(LONGEST)))) - countOf(lines);

  const hidden = useHiddenKinds();
  const isComplete = coversWindow(shown.current);
  const title = isSearching
    ? `Searching the last ${WINDOWS[window][0]}`
    : countOf(lines) === 0 && isComplete && hidden.length > 0
      ? `No visible changes in the last ${WINDOWS[window][0]}`
      : changesTitle(countOf(lines), window, isComplete, `${filter}${kind}` !== "");
  const text = (): string => textOf(lines, `${title} in ${dc}`);

  return (
    <>
      <PageHeader title={title} detail={originOf(recorded)}>
        <CopyButton label="Copy as text" what="List" text={text} />
      </PageHeader>
      {hidden.length > 0 && (
        <p class="finding">
          This list is incomplete because your token can't read all{" "}
          {new Intl.ListFormat("en").format(hidden)}.
        </p>
      )}
      <Filters window={window} />
      <div hidden={lines.length + waiting === 0} {...handlers}>
        {waiting > 0 && (
          <button type="button" class="moved" onClick={showNew}>
            {waiting} new
          </button>
        )}
        {lines.length > 0 && <ChangeTable lines={lines} changes={shown.current.changes} />}
      </div>
      {possible.length > 0 && (
        <section aria-label="Possible matches">
          <h2>
            Possible matches <small>The history has only the prefix of these keys</small>
          </h2>
          <ChangeTable lines={possible} changes={shown.current.changes} />
        </section>
      )}
      {lines.length === 0 && `${filter}${kind}` === "" && next !== "loading" && <FirstChange />}
      <p class="actions">
        {next !== "" && (
          <button type="button" onClick={loadOlder}>
            Load older changes
          </button>
        )}
        {earlierCount > 0 && (
          <button type="button" onClick={() => setQueryValue("since", LONGEST)}>
            Show {earlierCount === 1 ? "1 earlier change" : `${earlierCount} earlier changes`}
          </button>
        )}
      </p>
    </>
  );
}

/** Returns the kinds of records for which the token has no rule that covers all names. */
function useHiddenKinds(): readonly string[] {
  const kinds = {
    services: useAllowed("service", "", "read"),
    nodes: useAllowed("node", "", "read"),
    keys: useAllowed("key", "", "read"),
    "ACL records": useAllowed("acl", "", "read"),
  };
  return Object.entries(kinds).flatMap(([kind, isVisible]) => (isVisible ? [] : [kind]));
}

function FirstChange() {
  return (
    <FirstStep
      title="Changes appear here as they happen"
      text="This page lists changes to services, checks, keys and settings, and lets you undo many of them. Write a key to try it out."
      command={commandLine("kv put", ["example/greeting", "hello"], shownTarget())}
      needs="key:write"
      guide="docs/operate/history.md"
    />
  );
}

const countOf = (lines: readonly ChangeLine[]): number =>
  lines.filter(({ group }) => group !== "gap").length;
const LONGEST: ChangeWindow = "30d";
const startOf = (window: ChangeWindow): number => wallMs() - WINDOWS[window][1] * 60_000;
const windowOf = (text: string): ChangeWindow => (text in WINDOWS ? (text as ChangeWindow) : "1h");

function originOf({ server, sinceMs }: RecordedChanges): string {
  const since = momentOf(sinceMs);
  return server === ""
    ? `Observed since ${since}, when this tab was opened. Consul servers keep no history, so authors and Undo are unavailable.`
    : `Recorded since ${since} by server ${server}.${agentSettings.hasAcls ? " You only see changes your token can read." : ""}`;
}

function Filters({ window }: { readonly window: ChangeWindow }) {
  return (
    <div class="filters" role="search">
      <TextFilter label="Filter by name or text" />
      <select
        aria-label="Time"
        onChange={(event) => setQueryValue("since", event.currentTarget.value, "1h")}
      >
        {Object.entries(WINDOWS).map(([value, [label]]) => (
          <option key={value} value={value} selected={value === window}>
            Last {label}
          </option>
        ))}
      </select>
      <KindSelect />
    </div>
  );
}

export function KindSelect() {
  return (
    <select
      aria-label="Kind"
      onChange={(event) => setQueryValue("kind", event.currentTarget.value)}
    >
      <option value="">Kind: all</option>
      {Object.entries(CHANGE_GROUPS).map(([value, [label]]) => (
        <option key={value} value={value} selected={value === queryValue("kind")}>
          {label}
        </option>
      ))}
    </select>
  );
}

function textOf(lines: readonly ChangeLine[], title: string): string {
  return [
    title,
    ...lines.map(
      ({ atMs, subject, node, text, detail, author }) =>
        `- ${momentOf(atMs)} ${subject}${node === undefined ? "" : ` on ${node}`}: ${[text, detail, author].filter(Boolean).join(" ")}`,
    ),
    urlOf(location.href),
  ].join("\n");
}
