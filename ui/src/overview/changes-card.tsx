/** The latest edits and registrations. Check results are left to the list of problems. */
import type { StateChange } from "@rollcall/client";
import { ArrowRight, Box, FileText, Network, ShieldCheck } from "lucide-static";
import { useMemo } from "preact/hooks";
import { useAllowed } from "../api/permission.ts";
import { usePolled } from "../api/use-polled.ts";
import { hrefOf } from "../navigation/location.ts";
import { wallMs } from "../browser.ts";
import { authorName, changeLines, EDIT_KINDS, type ChangeLine } from "../changes/changes.ts";
import { readHistory } from "../changes/read-history.ts";
import type { ShortChange } from "../changes/short-change.ts";
import { UndoButton } from "../changes/undo-button.tsx";
import { useValueChanges } from "../changes/value-changes.ts";
import { Card, MoreLink } from "../components/card.tsx";
import { Icon } from "../components/icon.tsx";
import { CardFailure } from "../components/states.tsx";
import { SERVERS_SERVICE } from "../map/calls.ts";
import { agoOf } from "./verdict.ts";

const ROWS_MAX = 4;
/** Keeps a key that an app writes every second from hiding all other changes. */
const ROWS_PER_SUBJECT = 2;
const UUID = /^([\da-f]{8})-[\da-f-]{27}$/;
const PAGES_MAX = 5;
const POLL_MS = 5000;
const FILTER = { kind: [...EDIT_KINDS, "service"].join(","), limit: 200 };
const ICONS: Readonly<Record<string, string>> = {
  keys: FileText,
  config: Network,
  access: ShieldCheck,
};

/** Each login creates a token, and each rollout changes instances. Those would hide the edits. */
const isRoutine = ({ Kind, Action, Service }: StateChange): boolean =>
  (Kind === "acl" && Action === "created") ||
  (Kind === "service" && (Action === "changed" || Service === SERVERS_SERVICE));

/** Returns the first rows. Only the latest change of a record can be undone without a conflict. */
function rowsOf(changes: readonly StateChange[], dc: string): readonly ChangeLine[] {
  const listed = changes.filter((change) => !isRoutine(change));
  const rows: ChangeLine[] = [];
  for (let start = 0, end = 0; start < listed.length && rows.length < ROWS_MAX; start = end) {
    while (listed[end]?.Index === listed[start]?.Index) end += 1;
    const request = listed.slice(start, end);
    const [author = ""] = request.map(authorName);
    for (const line of changeLines({ changes: request }, dc)) {
      const later = rows.filter((row) => row.group === line.group && row.subject === line.subject);
      const canUndo = line.canUndo && later.length === 0;
      if (later.length < ROWS_PER_SUBJECT) rows.push({ ...line, author, canUndo });
    }
  }
  return rows.slice(0, ROWS_MAX);
}

/** @param reloadKey changes with the problems, so that a new one appears with the edit before it */
export function ChangesCard({ dc, reloadKey }: Readonly<{ dc: string; reloadKey: number }>) {
  const read = useMemo(
    () =>
      readHistory(
        FILTER,
        ({ changes, pageCount }) => pageCount < PAGES_MAX && rowsOf(changes, dc).length < ROWS_MAX,
      ),
    [dc],
  );
  const { value, error } = usePolled(async (_, options) => (await read(options)).value, {
    everyMs: POLL_MS,
    reloadKey,
  });
  const changes = value?.changes ?? [];
  const rows = useMemo(() => rowsOf(changes, dc), [changes]);
  const valuesOf = useValueChanges(
    changes.filter(({ Index }) => rows.some(({ index }) => index === Index)),
  );
  const readsKeys = useAllowed("key", "", "read");

  const note =
    value?.server === ""
      ? "These servers don't record change history."
      : !readsKeys
        ? "Changes that your token cannot read are hidden."
        : value && rows.length === 0 && "Edits and registrations appear here.";
  return (
    <Card
      title="Recent changes"
      class="overview-changes"
      action={<MoreLink href={hrefOf({ name: "changes", dc })}>All changes</MoreLink>}
    >
      <ul class="list">
        {rows.map((row) => (
          <ChangeRow key={row.key} row={row} values={valuesOf(row.index, row.subject)} />
        ))}
      </ul>
      {error && !value ? (
        <CardFailure error={error} needs="`key:read`" />
      ) : (
        note && <p class="overview-quiet">{note}</p>
      )}
    </Card>
  );
}

function ChangeRow({ row, values }: { row: ChangeLine; values: ShortChange | undefined }) {
  const { group, subject, page, text, node, author, atMs, canUndo, index } = row;
  return (
    <li>
      <Icon of={ICONS[group] ?? Box} class="detail" />
      <span class="overview-change">
        <a class="truncate" {...(page ? { href: hrefOf(page) } : {})} title={subject}>
          <b>{subject.replace(UUID, "$1")}</b>
        </a>
        <small class="truncate">
          {values ? (
            <>
              <code>{values.before}</code>
              <Icon of={ArrowRight} />
              <span class="offscreen"> to </span>
              <code>{values.after}</code>
            </>
          ) : (
            text.replace(/^(key|service) /, "") + (node ? ` on ${node}` : "")
          )}
        </small>
      </span>
      <small class="overview-author truncate desktop-only" title={author}>
        {author}
      </small>
      <small class="overview-ago desktop-only">
        {Number.isNaN(atMs) ? "" : agoOf(atMs, wallMs())}
      </small>
      <span class="overview-undo">
        {canUndo && <UndoButton index={index} subject={subject} needs={row.undoNeeds} />}
      </span>
    </li>
  );
}
