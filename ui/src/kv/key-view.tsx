/** The open key: its value, the holder of its lock, and its history. */
import { KvEntry, type DirEntry, type KvReplicationState } from "@rollcall/client";
import { Pencil } from "lucide-static";
import { useEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { client, writeObstacle } from "../api/connection.ts";
import { useLive } from "../api/live-query.ts";
import { useAllowed } from "../api/permission.ts";
import { refused, resultOfPlan, revert } from "../api/result.ts";
import { ActionButton } from "../components/action-button.tsx";
import { hrefOf, urlOf } from "../navigation/location.ts";
import { Card } from "../components/card.tsx";
import { CopyButton } from "../components/copy-button.tsx";
import { countOf } from "../components/count-of.ts";
import { Icon } from "../components/icon.tsx";
import { Menu } from "../components/menu.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Failure, Loading } from "../components/states.tsx";
import { momentOf } from "../components/time.ts";
import { lazy } from "../components/lazy.tsx";
import { FolderReaders } from "./folder-readers.tsx";
import { KeyActions } from "./key-actions.tsx";
import { agoText, HiddenVersions, KeyHistory, useVersions, VersionsError } from "./key-history.tsx";
import { editOf, useKeyDraft } from "./key-edit.ts";
import { formatOf } from "../editor/kv-value.ts";
import { textOf } from "../values/value-text.ts";
import { folderOf } from "../api/read-entries.ts";
import { useReplication, useRollouts } from "./read-folder.ts";
import { ValueView } from "../values/value-view.tsx";

const KeyEditor = lazy("The editor", async () => (await import("./key-editor.tsx")).KeyEditor, {
  isTab: true,
});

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
  const { versions, error } = useVersions(name, 0);
  const isWritable = useAllowed("key", name, "write");
  const { value: edit } = useKeyDraft(name);
  const deletedAt = versions[0]?.entry === undefined ? versions[0]?.time : undefined;

  const restore = useAction("restore-key", {
    target: name,
    job: `restore ${name}`,
    run: async (api, entry: KvEntry) => {
      const plan = await api.planner.planWrite([entry]);
      if (plan.warnings.length > 0) return refused("this version has expired");
      if (plan.steps.length === 0) return refused("it exists again");
      const result = await api.planner.apply(plan);
      return resultOfPlan(result, `Restored ${name}`, revert(result.done));
    },
  });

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
      {edit && <KeyEditor name={name} edit={edit} entry={undefined} />}
      {!isWritable && (
        <Card title="History">
          <HiddenVersions dc={dc} name={name} />
        </Card>
      )}
      {error && <VersionsError error={error} />}
      {versions.length > 0 && (
        <KeyHistory
          name={name}
          versions={versions}
          current={undefined}
          restoreButton={(entry) => (
            <ActionButton action={restore} args={[entry]} class="small">
              Restore
            </ActionButton>
          )}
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
  const draft = useKeyDraft(name);
  const source = useReplication(name);
  const text = textOf(entry.Value);
  const isWritable = useAllowed("key", name, "write");
  const canChange = !isDeleted && source === undefined && isWritable;

  /** Opens the editor with the value of this or an earlier version. */
  const edit = (version: KvEntry): void => {
    draft.set(editOf(entry, version.Value));
    scrollTo(0, 0);
  };
  const current = isDeleted ? undefined : entry;

  const obstacle = writeObstacle.value;
  const { versions, error } = useVersions(name, isDeleted ? 0 : entry.ModifyIndex);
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
        {draft.value === undefined && canChange && (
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
      {draft.value === undefined ? (
        <Card title="Value" note={isWritable ? "" : "Read only"}>
          <ValueView entry={entry} />
        </Card>
      ) : (
        <KeyEditor name={name} edit={draft.value} entry={current} />
      )}
      {!isWritable && (
        <Card title="History">
          <HiddenVersions dc={dc} name={name} />
        </Card>
      )}
      {error && <VersionsError error={error} />}
      {versions.length > 1 && (
        <KeyHistory
          name={name}
          versions={versions}
          current={current}
          restoreButton={(version) =>
            canChange &&
            obstacle === "" && (
              <button type="button" class="small" onClick={() => edit(version)}>
                Restore…
              </button>
            )
          }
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
