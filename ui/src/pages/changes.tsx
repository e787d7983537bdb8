/** The page of recent changes, latest first. */
import { useMemo, useRef, useState } from "preact/hooks";
import { wallMs } from "../browser.ts";
import {
  CHANGE_GROUPS,
  changeLines,
  changesTitle,
  WINDOWS,
  type ChangeLine,
  type ChangeWindow,
  type RecordedChanges,
} from "../changes.ts";
import { hrefOf, queryValue, setQueryValue, urlOf } from "../location.ts";
import { CopyButton } from "../parts/copy-button.tsx";
import { useHold } from "../parts/held-order.ts";
import { copy } from "../parts/messages.tsx";
import { Rows } from "../parts/rows.tsx";
import { Failure, Loading } from "../parts/states.tsx";
import { StatusIcon } from "../parts/status-icon.tsx";
import { useRecentChanges } from "../recent-changes.ts";
import { dayOf, secondOfDay, timeOfDay } from "../time.ts";

export function ChangesPage({ dc }: { readonly dc: string }) {
  const { value, error } = useRecentChanges(dc);
  if (value !== undefined) return <ChangeList key={dc} dc={dc} recorded={value} />;
  if (error === undefined) return <Loading title="Changes" />;
  return <Failure title="The changes cannot be shown" error={error} needs="`node:read`" />;
}

interface ChangeListProps {
  readonly dc: string;
  readonly recorded: RecordedChanges;
}

function ChangeList({ dc, recorded }: ChangeListProps) {
  const { isHeld, handlers } = useHold();
  const shown = useRef(recorded);
  const [, repaint] = useState(0);
  const showNew = (): void => {
    shown.current = recorded;
    repaint((n) => n + 1);
  };
  // New lines would move the others under the pointer.
  if (!isHeld) shown.current = recorded;
  const lastShown = shown.current.changes.at(-1)?.Index ?? 0;
  const waiting = recorded.changes.filter(({ Index }) => Index > lastShown).length;
  const filter = queryValue("filter").trim().toLowerCase();
  const kind = queryValue("kind");
  const at = queryValue("at");
  const window = windowOf(queryValue("since", "1h"));
  const startMs = startOf(window);
  const { changes } = shown.current;
  const matching = useMemo(() => changeLines(changes, dc), [changes, dc]).filter(
    ({ group, subject, node = "", text, detail }) =>
      (kind === "" || kind === group) &&
      `${subject} ${node} ${text} ${detail}`.toLowerCase().includes(filter),
  );
  const lines = matching.filter(({ atMs, index }) => atMs >= startMs || at === String(index));
  const earlierCount =
    matching.filter(({ atMs }) => atMs >= startOf(LONGEST)).length - lines.length;
  const title = changesTitle(lines.length, window);
  const text = (): string => textOf(lines, `${title} in ${dc}`);
  return (
    <>
      <div class="heading">
        <h1>{title}</h1>
        <CopyButton label="Copy as text" what="List" text={text} />
      </div>
      <p class="detail">{originOf(recorded)}</p>
      <Filters window={window} kind={kind} />
      <div class="table" {...handlers}>
        {waiting > 0 && (
          <button type="button" class="moved" onClick={showNew}>
            {waiting} new
          </button>
        )}
        {lines.length > 0 && (
          <Rows label="Changes" items={lines} keyOf={({ key }) => key} class="changes">
            {(line) => <Cells line={line} isMarked={at === String(line.index)} />}
          </Rows>
        )}
      </div>
      {earlierCount > 0 && (
        <p class="actions">
          <button type="button" onClick={() => setQueryValue("since", LONGEST)}>
            Show {earlierCount === 1 ? "1 earlier change" : `${earlierCount} earlier changes`}
          </button>
        </p>
      )}
    </>
  );
}

const LONGEST: ChangeWindow = "30d";
const startOf = (window: ChangeWindow): number => wallMs() - WINDOWS[window][1] * 60_000;
const windowOf = (text: string): ChangeWindow => (text in WINDOWS ? (text as ChangeWindow) : "1h");

function originOf({ server, sinceMs }: RecordedChanges): string {
  const since = `${isToday(sinceMs) ? "" : `${dayOf(sinceMs)}, `}${timeOfDay(sinceMs)}`;
  return server === ""
    ? `Observed since ${since}, when this tab was opened: the servers do not record changes.`
    : `Recorded since ${since} by server ${server}.`;
}

const isToday = (atMs: number): boolean => dayOf(atMs) === dayOf(wallMs());

function Filters({ window, kind }: { readonly window: ChangeWindow; readonly kind: string }) {
  return (
    <div class="filters" role="search">
      <input
        type="search"
        data-key="f"
        placeholder="Filter by name or text"
        aria-label="Filter by name or text"
        value={queryValue("filter")}
        onInput={(event) => setQueryValue("filter", event.currentTarget.value)}
      />
      <select
        aria-label="Time"
        onChange={(event) => setQueryValue("since", event.currentTarget.value, "1h")}
      >
        {Object.entries(WINDOWS).map(([value, [label]]) => (
          <option key={value} value={value} selected={value === window}>
            last {label}
          </option>
        ))}
      </select>
      <select
        aria-label="Kind"
        onChange={(event) => setQueryValue("kind", event.currentTarget.value)}
      >
        <option value="">Kind: all</option>
        {Object.entries(CHANGE_GROUPS).map(([value, label]) => (
          <option key={value} value={value} selected={value === kind}>
            {label}
          </option>
        ))}
      </select>
    </div>
  );
}

function Cells({ line, isMarked }: { readonly line: ChangeLine; readonly isMarked: boolean }) {
  const { index, atMs, status, subject, node, text, detail, page, count } = line;
  const share = (): void => {
    setQueryValue("at", String(index));
    void copy(urlOf(location.href), "Link");
  };
  return (
    <>
      <span role="cell" class={isMarked ? "time marked" : "time"}>
        <button type="button" class="plain" title="Copy a link to this change" onClick={share}>
          {isToday(atMs) ? secondOfDay(atMs) : `${dayOf(atMs)} ${timeOfDay(atMs)}`}
        </button>
      </span>
      {status === undefined ? <span /> : <StatusIcon status={status} label="" />}
      <span role="cell" class="name">
        {page === undefined ? subject : <a href={hrefOf(page)}>{subject}</a>}
        {node !== undefined && <small> on {node}</small>}
      </span>
      <span role="cell" class="text">
        {text}
        {count > 1 && <small> {count.toLocaleString("en")} times</small>}
      </span>
      <span role="cell" class="reason" title={detail}>
        {detail}
      </span>
    </>
  );
}

function textOf(lines: readonly ChangeLine[], title: string): string {
  return [
    title,
    ...lines.map(({ atMs, subject, node, text, detail }) =>
      `- ${secondOfDay(atMs)} ${subject}${node === undefined ? "" : ` on ${node}`}: ${text} ${detail}`.trimEnd(),
    ),
    urlOf(location.href),
  ].join("\n");
}
