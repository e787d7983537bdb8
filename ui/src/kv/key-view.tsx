/** The open key: its value, the holder of its lock, and its history. */
import { KvEntry, type DirEntry, type KvReplicationState } from "@rollcall/client";
import { Pencil } from "lucide-static";
import { useEffect, useRef, useState } from "preact/hooks";
import { client, writeObstacle } from "../api/connection.ts";
import { useLive } from "../api/live-query.ts";
import { useAllowed } from "../api/permission.ts";
import { draftOf, setDraft } from "../editor/drafts.ts";
import { hrefOf, urlOf } from "../navigation/location.ts";
import { Card } from "../components/card.tsx";
import { CopyButton } from "../components/copy-button.tsx";
import { countOf } from "../components/count-of.ts";
import { Icon } from "../components/icon.tsx";
import { Menu } from "../components/menu.tsx";
import { say, sayChanged } from "../components/messages.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Failure, Loading } from "../components/states.tsx";
import { momentOf } from "../components/time.ts";
import { LazyTextEditor } from "../editor/text-view.tsx";
import { FolderReaders } from "./folder-readers.tsx";
import { KeyActions } from "./key-actions.tsx";
import { agoText, HiddenVersions, KeyHistory, useVersions } from "./key-history.tsx";
import { problemOf } from "../api/problem-of.ts";
import { saveKey, undoOf } from "./kv-changes.ts";
import { formatOf } from "../editor/kv-value.ts";
import { textOf } from "../values/value-text.ts";
import { folderOf } from "../api/read-entries.ts";
import { useReplication, useRollouts } from "./read-folder.ts";
import { ValueView } from "../values/value-view.tsx";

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
      <Failure title={`Can't load ${name}`} error={error} needs={`\`key:read\` on \`${name}\``} />
    );
  }
  if (value.entry !== undefined) last.current = value.entry;
  const entry = value.entry ?? last.current;
  if (entry === undefined) return <NoKey dc={dc} name={name} />;
  return <Entry dc={dc} name={name} entry={entry} isDeleted={value.entry === undefined} />;
}

function NoKey({ dc, name }: KeyProps) {
  const folder = folderOf(name);
  const versions = useVersions(name, 0);
  const isWritable = useAllowed("key", name, "write");
  const deletedAt = versions[0]?.entry === undefined ? versions[0]?.time : undefined;

  const restore = async (entry: KvEntry): Promise<void> => {
    const api = client.peek();
    try {
      const plan = await api.planner.planWrite([entry]);
      const result = await api.planner.apply(plan);
      const problem = problemOf(result) ?? plan.warnings[0];
      if (problem !== undefined) throw new Error(problem);
      sayChanged(`Restored ${name}`, undoOf(api, result.done));
    } catch (failure) {
      say(`Not restored: ${(failure as Error).message}`, { isError: true });
    }
  };

  return (
    <>
      <PageHeader
        title={
          deletedAt === undefined
            ? `${name} does not exist`
            : `${name} was deleted ${agoText(deletedAt)}`
        }
      >
        {isWritable && (
          <a
            class="button primary"
            href={hrefOf({ name: "create-key", dc, folder }, { name: name.slice(folder.length) })}
          >
            Create key
          </a>
        )}
      </PageHeader>
      {!isWritable && (
        <Card title="History">
          <HiddenVersions dc={dc} name={name} />
        </Card>
      )}
      {versions.length > 0 && (
        <KeyHistory
          name={name}
          versions={versions}
          keyExists={false}
          restore={(entry) => void restore(entry)}
        />
      )}
    </>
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
    // Another client may have written the key since, and Undo must not revert that.
    const isOwn = saved?.text() === written;
    const undo = isOwn ? undoOf(api, [{ before: current, after: saved }]) : undefined;
    sayChanged(`${current === undefined ? "Created" : "Saved"} ${name}`, undo);
    return true;
  };

  const obstacle =
    writeObstacle.value || (text === undefined ? "Binary values cannot be edited here." : "");
  const versions = useVersions(name, isDeleted ? 0 : entry.ModifyIndex);
  const folder = folderOf(name);
  const readers = useRollouts(folder, String(entry.ModifyIndex));

  return (
    <>
      <PageHeader
        title={name.slice(folder.length)}
        detail={<Facts entry={entry} format={formatOf(text, name)} changedAt={versions[0]?.time} />}
      >
        {!isWritable && (
          <a
            class="button"
            href={hrefOf({ name: "access", dc, section: "check" }, { resource: "key", name })}
          >
            Check write access
          </a>
        )}
        <CopyButton label="Copy link" what="Link" text={() => urlOf(location.href)} />
        {draft === undefined && canChange && (
          <button
            type="button"
            class="primary"
            data-key="e"
            disabled={obstacle !== ""}
            title={obstacle}
            onClick={() => edit(entry)}
          >
            <Icon of={Pencil} /> Edit
          </button>
        )}
        <Menu label="Key actions">
          <KeyActions entry={entry} canDelete={canChange} />
        </Menu>
      </PageHeader>
      {isDeleted && (
        <p class="finding">
          This key was deleted while you were viewing it. Its last value is shown here.
        </p>
      )}
      {source !== undefined && <Copied dc={dc} name={name} source={source} />}
      <FolderReaders folder={folder} {...readers} />
      {draft === undefined ? (
        <Card title="Value" note={isWritable ? "" : "Read only"}>
          <ValueView entry={entry} />
        </Card>
      ) : (
        <LazyTextEditor
          noun="key"
          needs={[["key", name]]}
          {...{ id, name, draft, current, write }}
        />
      )}
      {!isWritable && (
        <Card title="History">
          <HiddenVersions dc={dc} name={name} />
        </Card>
      )}
      {versions.length > 1 && (
        <KeyHistory
          name={name}
          versions={versions}
          keyExists={!isDeleted}
          restore={canChange && obstacle === "" ? edit : undefined}
        />
      )}
    </>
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

interface FactsProps {
  readonly entry: KvEntry;
  readonly format: string;
  /** Time of the last change; undefined if it is unknown. */
  readonly changedAt: string | undefined;
}

function Facts({ entry, format, changedAt }: FactsProps) {
  const { Value: bytes, ModifyIndex, exactFlags, ExpiresAt, Session } = entry;
  return (
    <>
      <span class={format === "invalid JSON" ? "warning" : ""}>
        {format.charAt(0).toUpperCase() + format.slice(1)}
      </span>
      , {countOf(bytes.length, "byte")}, version {ModifyIndex}
      {changedAt !== undefined && `, changed ${agoText(changedAt)}`}
      {ExpiresAt !== undefined && `, expires at ${momentOf(ExpiresAt)}`}
      {exactFlags !== 0n && `, flags ${exactFlags}`}.
      {Session !== undefined && <LockHolder session={Session} />}
    </>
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
