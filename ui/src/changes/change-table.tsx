/** The table of changes: what changed, who changed it and when, and Undo. */
import type { StateChange } from "@rollcall/client";
import { Box, FileText, Lock, Network, ShieldCheck, Waypoints } from "lucide-static";
import { hrefOf, queryValue, setQueryValue, urlOf } from "../navigation/location.ts";
import { columnWidths } from "../components/column-widths.ts";
import { Icon } from "../components/icon.tsx";
import { copy } from "../components/messages.tsx";
import { Rows } from "../components/rows.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { momentOf } from "../components/time.ts";
import type { ChangeLine } from "./changes.ts";
import type { ShortChange } from "./short-change.ts";
import { UndoButton } from "./undo-button.tsx";
import { useValueChanges } from "./value-changes.ts";
import "./change-table.css";

const ICONS: Readonly<Record<string, string>> = {
  keys: FileText,
  config: Waypoints,
  access: ShieldCheck,
  sessions: Lock,
  servers: Network,
};

interface ChangeTableProps {
  readonly lines: readonly ChangeLine[];
  /** The changes behind the lines, latest first. */
  readonly changes: readonly StateChange[];
}

export function ChangeTable({ lines, changes }: ChangeTableProps) {
  const valueChangeOf = useValueChanges(changes);
  const widths = columnWidths(lines, {
    name: ({ subject }) => subject,
    "name-and-node": ({ subject, node }) =>
      node === undefined ? subject : `${subject} on ${node}`,
    author: ({ shortAuthor }) => shortAuthor,
  });

  return (
    <Rows
      label="Changes"
      columns={["Time", "", "Subject", "Change", "Author"]}
      items={lines}
      keyOf={({ key }) => key}
      class="change-table"
      widths={widths}
    >
      {(line) => <Cells line={line} values={valueChangeOf(line.index, line.subject)} />}
    </Rows>
  );
}

export function Subject({ line: { page, subject, node } }: { readonly line: ChangeLine }) {
  return (
    <>
      {page === undefined ? <b>{subject}</b> : <a href={hrefOf(page)}>{subject}</a>}
      {node !== undefined && <small> on {node}</small>}
    </>
  );
}

function Cells({ line, values }: Readonly<{ line: ChangeLine; values: ShortChange | undefined }>) {
  const { index, atMs, group, status, subject, text, detail, count, author, shortAuthor } = line;
  const share = (): void => {
    setQueryValue("at", String(index));
    void copy(urlOf(location.href), "Link");
  };

  return (
    <>
      <span role="cell" class={queryValue("at") === String(index) ? "time marked" : "time"}>
        <button
          type="button"
          class="plain small"
          title="Copy a link to this change"
          onClick={share}
        >
          {momentOf(atMs)}
        </button>
      </span>
      {status === undefined ? (
        <Icon of={ICONS[group] ?? Box} class="detail" />
      ) : (
        <StatusIcon status={status} label="" />
      )}
      <span role="cell" class="name">
        <Subject line={line} />
      </span>
      <span role="cell" class="text">
        {values === undefined ? (
          text
        ) : (
          <>
            <code class="detail">{values.before}</code> → <code>{values.after}</code>
          </>
        )}{" "}
        {count > 1 && (
          <span class="tag">
            {count.toLocaleString("en")} {group === "keys" ? "writes" : "times"}
          </span>
        )}{" "}
        <span class="detail">{detail}</span>
      </span>
      {(shortAuthor !== "" || line.canUndo) && (
        <>
          <small role="cell" class="author" title={author}>
            {shortAuthor}
          </small>
          <span role="cell" class="undo">
            {line.canUndo && <UndoButton needs={line.undoNeeds} index={index} subject={subject} />}
          </span>
        </>
      )}
    </>
  );
}
