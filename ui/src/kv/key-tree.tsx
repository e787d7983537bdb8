/** The folder tree, which loads one level at a time, and the search for a key in all folders. */
import { ChevronDown, ChevronRight, FileText, Folder, FolderOpen } from "lucide-static";
import { useEffect, useState } from "preact/hooks";
import { client, consistency } from "../api/connection.ts";
import { polled, useLive, useLoaded } from "../api/live-query.ts";
import { describeError } from "../api/errors.ts";
import { hrefOf } from "../navigation/location.ts";
import { after } from "../browser.ts";
import { Icon } from "../components/icon.tsx";
import { folderOf, foldersOf, isFolder, readNames } from "../api/read-entries.ts";

const SHOWN_MAX = 100;
const TYPING_PAUSE_MS = 150;

interface TreeProps {
  readonly dc: string;
  /** The open folder or key. */
  readonly path: string;
}

export function KeyTree(props: TreeProps) {
  const [typed, setTyped] = useState("");
  const [search, setSearch] = useState("");
  useEffect(() => after(TYPING_PAUSE_MS, () => setSearch(typed.trim())), [typed]);

  return (
    <nav class="key-tree" aria-label="Folders">
      <div>
        <div class="key-search">
          <input
            type="search"
            data-key="f"
            placeholder="Find a key"
            aria-label="Find a key"
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
          {typed === "" && <kbd class="desktop-only">F</kbd>}
        </div>
        {search === "" ? <Level {...props} folder="" /> : <Matches {...props} search={search} />}
      </div>
    </nav>
  );
}

function Level({ dc, path, folder }: TreeProps & { readonly folder: string }) {
  const { value } = useLive(
    folder,
    polled((options) => readNames(folder, options)),
  );

  // The folder's table lists its keys, so the tree does only while a key has taken its place.
  const showsKeys = !isFolder(path) && folderOf(path) === folder;
  const names = (value?.names ?? []).filter((name) => showsKeys || isFolder(name));
  // The open path stays visible in a long level, and in one that the token may not list.
  const onPath = path.startsWith(folder)
    ? [...foldersOf(path), path].find((name) => name.length > folder.length)
    : undefined;
  const shown = [...new Set([...names.slice(0, SHOWN_MAX), ...(onPath ? [onPath] : [])])];
  if (shown.length === 0) return null;

  return (
    <ul>
      {shown.map((name) => (
        <Branch
          key={name}
          {...{ dc, path, name }}
          label={name.slice(folder.length).replace(/(.)\/$/, "$1")}
        />
      ))}
      {names.length > shown.length && (
        <li class="tree-item">
          <a class="detail" href={hrefOf({ name: "kv", dc, path: folder })}>
            {(names.length - shown.length).toLocaleString("en")} more
          </a>
        </li>
      )}
    </ul>
  );
}

function Branch({ dc, path, name, label }: TreeProps & Readonly<{ name: string; label: string }>) {
  const isOnPath = isFolder(name) && path.startsWith(name);
  const [isOpen, setOpen] = useState(isOnPath);
  useEffect(() => setOpen(isOnPath), [isOnPath]);

  return (
    <li>
      <div class="tree-item">
        {isFolder(name) && (
          <button
            type="button"
            class="plain"
            aria-label={`Subfolders of ${name}`}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            <Icon of={isOpen ? ChevronDown : ChevronRight} />
          </button>
        )}
        <a
          href={hrefOf({ name: "kv", dc, path: name })}
          title={label}
          aria-current={name === path ? "page" : undefined}
        >
          <Icon of={isOpen ? FolderOpen : isFolder(name) ? Folder : FileText} />
          <span class="truncate">{label}</span>
        </a>
      </div>
      {isOpen && <Level dc={dc} path={path} folder={name} />}
    </li>
  );
}

function Matches({ dc, path, search }: TreeProps & { readonly search: string }) {
  const { value: keys, error } = useLoaded(async () => {
    const request = {
      path: "",
      keys: true,
      search,
      limit: SHOWN_MAX,
      consistency: consistency.peek(),
    };
    return ((await client.peek().call("GET /v1/kv/:key", request)).value ??
      []) as readonly string[];
  }, search);

  return (
    <>
      <ul class="key-matches">
        {keys?.map((key) => (
          <li key={key} class="tree-item">
            <a
              href={hrefOf({ name: "kv", dc, path: key })}
              aria-current={key === path ? "page" : undefined}
            >
              {key.slice(folderOf(key).length)} <small>{folderOf(key)}</small>
            </a>
          </li>
        ))}
      </ul>
      <p class="detail" role="status">
        {error !== undefined && `The search failed: ${describeError(error)}`}
        {keys?.length === SHOWN_MAX
          ? "Keep typing to narrow the search."
          : keys?.length === 0 && "No visible keys match."}
      </p>
    </>
  );
}
