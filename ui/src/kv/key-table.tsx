/** The table of a folder's keys with their values. A row expands to its last change. */
import type { KvEntry, StateChange } from "@rollcall/client";
import { FileText, Folder, KeyRound } from "lucide-static";
import { useState } from "preact/hooks";
import { describeError } from "../api/errors.ts";
import { hrefOf, queryValue, setQueryValue } from "../navigation/location.ts";
import { authorName, authorOf } from "../changes/changes.ts";
import { columnWidths } from "../components/column-widths.ts";
import { Icon } from "../components/icon.tsx";
import { RowMenu } from "./key-actions.tsx";
import { KeyDetail } from "./key-detail.tsx";
import { agoText } from "./key-history.tsx";
import { isFolder } from "../api/read-entries.ts";
import { useValues, type FolderRollout } from "./read-folder.ts";
import { isSecretName } from "../values/secrets.ts";
import { ValuePreview } from "../values/value-view.tsx";

/** The values of one page fit into one transaction. */
const PAGE_ROWS = 50;

export interface KeyTableProps {
  readonly dc: string;
  readonly folder: string;
  readonly names: readonly string[];
  /** The index of the listing, which changes with each write. */
  readonly index: string;
  readonly writes: readonly StateChange[];
  readonly rollouts: readonly FolderRollout[];
}

export function KeyTable(props: KeyTableProps) {
  const { folder, names, index } = props;
  const [wanted, setPage] = useState(() =>
    Math.floor(Math.max(0, names.indexOf(folder + queryValue("open"))) / PAGE_ROWS),
  );
  const lastPage = Math.ceil(names.length / PAGE_ROWS) - 1;
  const page = Math.min(wanted, lastPage);
  const first = page * PAGE_ROWS;
  const shown = names.slice(first, first + PAGE_ROWS);
  const { value, error } = useValues(
    shown.filter((name) => !isFolder(name)),
    index,
  );

  return (
    <>
      {error !== undefined && <p class="finding">Can't load values: {describeError(error)}</p>}
      <div class="card">
        <div
          class="key-table"
          role="table"
          aria-label="Keys"
          style={{
            ...columnWidths(shown, { name: (name) => name.slice(folder.length) }),
            ...columnWidths(props.writes, { author: authorName }),
          }}
        >
          <div class="key-row key-headings" role="row">
            {["Key", "Value", "Last change", "Author"].map((text) => (
              <span key={text} role="columnheader">
                {text}
              </span>
            ))}
            <span role="columnheader" class="offscreen">
              Actions
            </span>
          </div>
          {shown.map((name) => (
            <KeyRow key={name} {...props} name={name} entry={value?.entries.get(name)} />
          ))}
        </div>
      </div>
      {lastPage > 0 && (
        <div class="inline">
          <span class="grow detail" role="status">
            {first + 1}–{first + shown.length} of {names.length.toLocaleString("en")}
          </span>
          <button type="button" disabled={page === 0} onClick={() => setPage(page - 1)}>
            Previous
          </button>
          <button type="button" disabled={page === lastPage} onClick={() => setPage(page + 1)}>
            Next
          </button>
        </div>
      )}
    </>
  );
}

type KeyRowProps = KeyTableProps & Readonly<{ name: string; entry: KvEntry | undefined }>;

function KeyRow({ dc, folder, name, entry, writes, rollouts }: KeyRowProps) {
  const label = name.slice(folder.length);
  const href = hrefOf({ name: "kv", dc, path: name });
  const isOpen = entry !== undefined && queryValue("open") === label;
  const write = writes.find(({ Index, Name }) =>
    isFolder(name) ? Name.startsWith(name) : Index === entry?.ModifyIndex,
  );

  // A click with a modifier key still opens the key's own page in a new tab.
  const toggle = (event: MouseEvent): void => {
    if (entry === undefined || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    setQueryValue("open", isOpen ? "" : label);
  };

  return (
    <>
      <div class={isOpen ? "key-row is-open" : "key-row"} role="row">
        <span role="cell" class="key-name">
          <Icon of={isFolder(name) ? Folder : isSecretName(name) ? KeyRound : FileText} />
          <a
            class="truncate"
            href={href}
            title={label}
            aria-expanded={entry && isOpen}
            onClick={toggle}
          >
            {label}
          </a>
        </span>
        <div role="cell" class="key-value">
          {entry && <ValuePreview entry={entry} />}
          {entry?.Session !== undefined && <span class="tag">Locked</span>}
        </div>
        <small role="cell">{write?.Time && agoText(write.Time)}</small>
        <small role="cell" class="truncate" title={write && authorOf(write)}>
          {write && (authorName(write) || write.Author?.Source)}
        </small>
        <div role="cell" class="key-menu">
          <RowMenu {...{ name, label, href, entry }} />
        </div>
      </div>
      {isOpen && (
        <div role="row">
          <KeyDetail {...{ dc, entry, writes, rollouts }} />
        </div>
      )}
    </>
  );
}
