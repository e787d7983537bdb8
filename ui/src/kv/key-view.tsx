/** The open key: its value, the holder of its lock, and its history. */
import { KvEntry, type DirEntry, type KvReplicationState } from "@rollcall/client";
import { useEffect, useRef, useState } from "preact/hooks";
import { download } from "../browser.ts";
import { asArguments, commandLine } from "../components/command-line.ts";
import { client, writeObstacle } from "../api/connection.ts";
import { draftOf, setDraft } from "../app/drafts.ts";
import { createKeys, deleteKey, deleteKeys, restoreValue, saveKey } from "./kv-changes.ts";
import { formatOf, hexLines, textOf } from "./kv-value.ts";
import { useLive } from "../api/live-query.ts";
import { hrefOf, queryValue, setQueryValue, urlOf } from "../app/location.ts";
import { useAllowed } from "../api/permission.ts";
import { preferences } from "../app/preferences.ts";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { CopyButton } from "../components/copy-button.tsx";
import { shownTarget } from "../components/first-step.tsx";
import { copy, say, sayChanged } from "../components/messages.tsx";
import { agoText, KeyHistory, useVersions } from "./key-history.tsx";
import { Failure, Loading } from "../components/states.tsx";
import { LazyTextEditor, TextView } from "../editor/text-view.tsx";

interface KeyProps {
  readonly dc: string;
  readonly name: string;
}

export function KeyView({ dc, name }: KeyProps) {
  const { value, error } = useLive(`${dc} ${name}`, async (options) => {
    const answer = await client.peek().call("GET /v1/kv/:key", { ...options, path: name });
    const [record] = (answer.value ?? []) as readonly DirEntry[];
    return { ...answer, value: { entry: record && new KvEntry(record) } };
  });
  const last = useRef<KvEntry | undefined>(undefined);
  if (value === undefined) {
    if (error === undefined) return <Loading title={name} />;
    return (
      <Failure
        title={`${name} cannot be shown`}
        error={error}
        needs={`\`key:read\` on \`${name}\``}
      />
    );
  }
  if (value.entry !== undefined) last.current = value.entry;
  const entry = value.entry ?? last.current;
  if (entry === undefined) return <NoKey dc={dc} name={name} />;
  return <Entry dc={dc} name={name} entry={entry} isDeleted={value.entry === undefined} />;
}

function NoKey({ dc, name }: KeyProps) {
  const folder = name.slice(0, name.lastIndexOf("/") + 1);
  const versions = useVersions(name, 0);
  const isWritable = useAllowed("key", name, "write");
  const deletedAt = versions[0]?.entry === undefined ? versions[0]?.time : undefined;

  const restore = async (entry: KvEntry): Promise<void> => {
    const api = client.peek();
    try {
      const created = await createKeys(api, [entry]);
      if (created.length === 0) say(`${name} exists again`, { isError: true });
      else sayChanged(`Restored ${name}`, () => deleteKeys(api, created));
    } catch (failure) {
      say(`Not restored: ${(failure as Error).message}`, { isError: true });
    }
  };

  return (
    <section class="key-view">
      <h1>
        {deletedAt === undefined
          ? `The key ${name} does not exist`
          : `The key ${name} was deleted ${agoText(deletedAt)}`}
      </h1>
      {!isWritable && <HiddenVersions dc={dc} name={name} />}
      {versions.length > 0 && (
        <KeyHistory
          versions={versions}
          keyExists={false}
          restore={(entry) => void restore(entry)}
        />
      )}
      <p class="actions">
        <a
          class="button"
          href={hrefOf({ name: "create-key", dc, folder }, { name: name.slice(folder.length) })}
        >
          Create it
        </a>
      </p>
    </section>
  );
}

function HiddenVersions({ dc, name }: KeyProps) {
  return (
    <p class="empty detail">
      Earlier values are shown only to tokens that may write this key.
      <a href={hrefOf({ name: "changes", dc }, { kind: "keys", filter: name, since: "30d" })}>
        When did it change?
      </a>
    </p>
  );
}

interface EntryProps extends KeyProps {
  readonly entry: KvEntry;
  readonly isDeleted: boolean;
}

function Entry({ dc, name, entry, isDeleted }: EntryProps) {
  const id = `${dc} ${name}`;
  const draft = draftOf(id);
  const source = useReplication(name);
  const text = textOf(entry.Value);
  const isWritable = useAllowed("key", name, "write");
  const canChange = !isDeleted && source === undefined && isWritable;

  /** Opens the editor with the text of this or an earlier version. */
  const edit = (version: KvEntry): void => {
    setDraft(id, { text: version.text(), base: entry });
    scrollTo(0, 0);
  };
  const current = isDeleted ? undefined : entry;
  const write = async (written: string): Promise<boolean> => {
    const api = client.peek();
    if (!(await saveKey(api, name, written, current))) return false;
    const saved = await api.kv.get(name);
    setDraft(id, saved && { text: written, base: saved });
    if (current !== undefined) {
      sayChanged(`Saved ${name}`, () => restoreValue(api, current, written));
    } else if (saved !== undefined) sayChanged(`Created ${name}`, () => deleteKey(api, saved));
    return true;
  };

  const obstacle =
    writeObstacle.value || (text === undefined ? "Binary values cannot be edited here." : "");
  const versions = useVersions(name, isDeleted ? 0 : entry.ModifyIndex);
  const isHistoryOpen = queryValue("history") !== "";
  const command = commandLine(
    "kv put",
    ["-cas", `-modify-index=${entry.ModifyIndex}`, ...asArguments(name, "@value")],
    shownTarget(),
  );

  return (
    <section class={isDeleted ? "key-view deleted" : "key-view"}>
      <div class="heading">
        <h1>{name.slice(name.lastIndexOf("/") + 1)}</h1>
        {draft === undefined && canChange && (
          <button
            type="button"
            class="primary"
            data-key="e"
            disabled={obstacle !== ""}
            title={obstacle}
            onClick={() => edit(entry)}
          >
            Edit <kbd>e</kbd>
          </button>
        )}
        <button type="button" onClick={() => void copy(command, "Command")}>
          Copy command
        </button>
        <CopyButton label="Copy link" what="Link" text={() => urlOf(location.href)} />
        {versions.length > 1 && (
          <button
            type="button"
            aria-expanded={isHistoryOpen}
            onClick={() => setQueryValue("history", isHistoryOpen ? "" : "1")}
          >
            History ({versions.length})
          </button>
        )}
        {canChange && <DeleteButton entry={entry} />}
        {!isWritable && (
          <a
            class="button"
            href={hrefOf({ name: "access", dc, section: "check" }, { resource: "key", name })}
          >
            Read only: why?
          </a>
        )}
      </div>
      {isDeleted && (
        <p class="finding">This key was deleted while it was open. This is its last value.</p>
      )}
      {source !== undefined && <Copied dc={dc} name={name} source={source} />}
      <Facts entry={entry} format={formatOf(text, name)} changedAt={versions[0]?.time} />
      {draft === undefined ? (
        <Value entry={entry} text={text} />
      ) : (
        <LazyTextEditor
          id={id}
          noun="key"
          name={name}
          draft={draft}
          current={current}
          write={write}
        />
      )}
      {!isWritable && <HiddenVersions dc={dc} name={name} />}
      {isHistoryOpen && versions.length > 1 && (
        <KeyHistory
          versions={versions}
          keyExists={!isDeleted}
          restore={canChange && obstacle === "" ? edit : undefined}
        />
      )}
    </section>
  );
}

function Copied({
  dc,
  name,
  source: { From },
}: KeyProps & { readonly source: KvReplicationState }) {
  return (
    <p class="finding">
      Copied from {From}. Changes in {dc} would be overwritten.{" "}
      <a href={hrefOf({ name: "kv", dc: From, path: name })}>Edit it in {From}</a>
    </p>
  );
}

/** Returns the replication that owns the key. Consul's servers have none. */
function useReplication(name: string): KvReplicationState | undefined {
  const [source, setSource] = useState<KvReplicationState>();
  useEffect(() => {
    const stopped = new AbortController();
    const search = async (): Promise<void> => {
      const all = await client.peek().operator.replication({ signal: stopped.signal });
      setSource(
        all.find(
          ({ Type, Prefix, Writable }) => Type === "keys" && !Writable && name.startsWith(Prefix),
        ),
      );
    };
    // Without `operator:read`, the agent itself refuses the write.
    search().catch(() => {});
    return () => stopped.abort();
  }, [name]);
  return source;
}

interface FactsProps {
  readonly entry: KvEntry;
  readonly format: string;
  /** Time of the last change; undefined if it is unknown. */
  readonly changedAt: string | undefined;
}

function Facts({ entry, format, changedAt }: FactsProps) {
  const { Value: bytes, ModifyIndex, exactFlags, Session } = entry;
  const size = bytes.length === 1 ? "1 byte" : `${bytes.length.toLocaleString("en")} bytes`;
  return (
    <p class="detail">
      {format === "invalid JSON" ? <strong class="warning">Invalid JSON</strong> : format}, {size},
      index {ModifyIndex.toLocaleString("en")}
      {changedAt !== undefined && `, changed ${agoText(changedAt)}`}
      {exactFlags !== 0n && `, flags ${exactFlags}`}.
      {Session !== undefined && <LockHolder session={Session} />}
    </p>
  );
}

function LockHolder({ session }: { readonly session: string }) {
  const [holder, setHolder] = useState("");
  useEffect(() => {
    const describe = async (): Promise<void> => {
      const found = await client.peek().session.info(session);
      if (found !== undefined) setHolder(`${found.Name || found.ID} on ${found.Node}`);
    };
    // Without `session:read`, the ID is all there is.
    describe().catch(() => {});
  }, [session]);
  return <> Locked by session {holder || session}.</>;
}

function Value({ entry, text }: { readonly entry: KvEntry; readonly text: string | undefined }) {
  const [isShown, setShown] = useState(!preferences.value.hidesValues);
  if (!isShown) {
    return (
      <p class="actions">
        <button type="button" onClick={() => setShown(true)}>
          Show the value
        </button>
      </p>
    );
  }
  if (text === undefined) return <Binary entry={entry} />;
  return <TextView text={text} />;
}

function Binary({ entry }: { readonly entry: KvEntry }) {
  const save = (): void =>
    download(entry.Key.slice(entry.Key.lastIndexOf("/") + 1), new Blob([entry.Value as BlobPart]));
  return (
    <>
      <p class="actions">
        <button type="button" onClick={save}>
          Download
        </button>
      </p>
      <pre class="value hex" tabIndex={0}>
        {hexLines(entry.Value).join("\n")}
      </pre>
    </>
  );
}

function DeleteButton({ entry }: { readonly entry: KvEntry }) {
  const remove = async (): Promise<void> => {
    const api = client.peek();
    if (!(await deleteKey(api, entry))) throw new Error("somebody else has changed this key");
    sayChanged(`Deleted ${entry.Key}`, () => createKeys(api, [entry]));
  };
  return (
    <ConfirmButton action="Delete" object={entry.Key} run={remove}>
      {entry.Session !== undefined && (
        <p>A session holds its lock. The lock is lost, also with Undo.</p>
      )}
    </ConfirmButton>
  );
}
