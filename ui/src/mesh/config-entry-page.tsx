/** A config entry as JSON, and its editor. The servers validate each write. */
import { ApiError, type Client, type ConfigKind } from "@rollcall/client";
import { useState } from "preact/hooks";
import { commandLine } from "../components/command-line.ts";
import {
  CONFIG_KINDS,
  exampleOf,
  hideNewKeys,
  isConfigKind,
  parseEntry,
  readEntry,
  replaceEntry,
  StoredEntry,
} from "./config-entries.ts";
import { client, writeObstacle } from "../api/connection.ts";
import { useAction } from "../api/action.ts";
import { done, refused, type Result } from "../api/result.ts";
import { draftOf, setDraft, type Draft, type Version } from "../editor/drafts.ts";
import { useLive, type ReadOptions } from "../api/live-query.ts";
import { hrefOf, open } from "../navigation/location.ts";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { shownTarget } from "../components/first-step.tsx";
import { copy, sayChanged } from "../components/messages.tsx";
import { Failure, Loading, Notice, RequestButton } from "../components/states.tsx";
import { LazyTextEditor, TextView } from "../editor/text-view.tsx";
import { ruleOf } from "./entry-rule.ts";
import { useAllowed, type WriteNeed } from "../api/permission.ts";
import type { Page } from "../navigation/routes.ts";
import { PageHeader } from "../components/page-header.tsx";

export function ConfigEntryPage({
  page,
}: {
  readonly page: Extract<Page, { name: "config-entry" }>;
}) {
  const { dc, kind, entry } = page;
  if (!isConfigKind(kind)) {
    return <Notice title="Unknown config entry kind" text={`\`${kind}\` is not a valid kind.`} />;
  }
  return entry === "" ? (
    <NewEntry dc={dc} kind={kind} />
  ) : (
    <Entry dc={dc} kind={kind} name={entry} />
  );
}

interface EntryProps {
  readonly dc: string;
  readonly kind: ConfigKind;
  readonly name: string;
}

/** Returns the permission that creates the entry in a text, or none while the text is invalid. */
function needsOfText(text: string): readonly WriteNeed[] {
  try {
    return [ruleOf(parseEntry(text), "write")];
  } catch {
    return [];
  }
}

function NewEntry({ dc, kind }: Omit<EntryProps, "name">) {
  const id = `config ${dc} ${kind}`;
  const draft = draftOf(id) ?? { text: exampleOf(kind), base: undefined };

  const create = async (api: Client, text: string): Promise<Result> => {
    const entry = parseEntry(text);
    const path = `${entry.kind}/${entry.name}`;
    // The servers accept an equal entry with any index, and Undo would delete it.
    const undo = !(await readEntry(api, entry)) && (await replaceEntry(api, undefined, entry));
    if (!undo) throw new Error(`${path} already exists.`);
    setDraft(id, undefined);
    open(hrefOf({ name: "config-entry", dc, kind: entry.kind, entry: entry.name }));
    return done(`Created ${path}`, () => undo().then(() => done("")));
  };
  const select = (selected: string): void =>
    open(hrefOf({ name: "config-entry", dc, kind: selected, entry: "" }));

  return (
    <>
      <PageHeader
        title="Create a config entry"
        detail={`${CONFIG_KINDS[kind].purpose}. Start from the example below.`}
      />
      <div class="filters">
        <label>
          Kind
          <select onChange={(event) => select(event.currentTarget.value)}>
            {Object.keys(CONFIG_KINDS).map((each) => (
              <option key={each} selected={each === kind}>
                {each}
              </option>
            ))}
          </select>
        </label>
      </div>
      <EntryEditor
        id={id}
        name="the new entry"
        draft={draft}
        needs={needsOfText(draft.text)}
        current={undefined}
        write={create}
      />
    </>
  );
}

async function watchEntry(kind: ConfigKind, name: string, options: ReadOptions) {
  try {
    const request = { ...options, path: `${kind}/${name}` };
    const answer = await client.peek().call("GET /v1/config/:kindAndName", request);
    return { ...answer, value: { entry: new StoredEntry(kind, answer.value as object) } };
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 404) throw error;
    return { value: { entry: undefined }, index: "", text: "", isPartial: false };
  }
}

function needsOf(props: EntryProps, access: "read" | "write"): string {
  const [resource, name] = ruleOf(props, access);
  return `\`${resource}:${access}\`${name === "" ? "" : ` on \`${name}\``}`;
}

function Entry(props: EntryProps) {
  const { dc, kind, name } = props;
  const path = `${kind}/${name}`;
  const id = `config ${dc} ${path}`;
  const { value, error } = useLive<{ entry: StoredEntry | undefined }>(id, (options) =>
    watchEntry(kind, name, options),
  );
  const isWritable = useAllowed(...ruleOf(props, "write"), "write");
  const [showsKeys, setShowsKeys] = useState(false);

  if (value === undefined) {
    if (error === undefined) return <Loading title={name} />;
    return <Failure title={`Can't load ${path}`} error={error} needs={needsOf(props, "read")} />;
  }
  const { entry } = value;
  const draft = draftOf(id);
  if (entry === undefined && draft === undefined) {
    return (
      <Notice title={`${path} does not exist`} text="It was deleted or never existed.">
        <a class="button" href={hrefOf({ name: "config-entry", dc, kind, entry: "" })}>
          Create an entry of this kind
        </a>
      </Notice>
    );
  }

  const write = async (api: Client, text: string): Promise<Result> => {
    const undo = await replaceEntry(api, entry, parseEntry(text, entry));
    if (undo === undefined) return refused("someone else changed this entry");
    setDraft(id, undefined);
    return done(`Saved ${path}`, () => undo().then(() => done("")));
  };
  const remove = async (): Promise<void> => {
    const undo = await replaceEntry(client.peek(), entry, undefined);
    if (undo === undefined) throw new Error("someone else changed this entry");
    sayChanged(`Deleted ${path}`, undo);
    open(hrefOf({ name: "config-entries", dc }));
  };

  const command = commandLine("config read", [`-kind=${kind}`, `-name=${name}`], shownTarget());
  const isShown = entry !== undefined && draft === undefined;
  const obstacle = isWritable
    ? ""
    : ` To change it, your token needs ${needsOf(props, "write").replaceAll("`", "")}.`;
  return (
    <>
      <PageHeader
        title={name}
        pills={<span class="tag">{kind}</span>}
        detail={`${CONFIG_KINDS[kind].purpose}.${obstacle}`}
      >
        {isShown && entry.text() !== entry.fullText && (
          <button type="button" onClick={() => setShowsKeys(!showsKeys)}>
            {showsKeys ? "Hide" : "Show"} the private key
          </button>
        )}
        <button type="button" onClick={() => void copy(command, "Command")}>
          Copy command
        </button>
        {isShown && isWritable && (
          <ConfirmButton action="Delete" object={path} run={remove}>
            <p>Proxies and gateways apply the change immediately.</p>
          </ConfirmButton>
        )}
        {!isWritable && <RequestButton needs={needsOf(props, "write")} />}
        {isShown && isWritable && (
          <button
            type="button"
            class="primary"
            data-key="e"
            disabled={writeObstacle.value !== ""}
            title={writeObstacle.value}
            onClick={() => setDraft(id, { text: entry.text(), base: entry })}
          >
            Edit <kbd>e</kbd>
          </button>
        )}
      </PageHeader>
      {[...new Set(entry?.problems)].map((problem) => (
        <p key={problem} class="finding">
          {problem}
        </p>
      ))}
      {isShown && <TextView text={showsKeys ? entry.fullText : entry.text()} />}
      {draft !== undefined && (
        <EntryEditor
          id={id}
          name={path}
          draft={draft}
          needs={[ruleOf(props, "write")]}
          current={entry}
          write={write}
        />
      )}
    </>
  );
}

interface EntryEditorProps {
  readonly id: string;
  readonly name: string;
  readonly draft: Draft;
  readonly needs: readonly WriteNeed[];
  readonly current: Version | undefined;
  readonly write: (api: Client, text: string) => Promise<Result>;
}

function EntryEditor({ id, name, draft, needs, current, write }: EntryEditorProps) {
  const save = useAction("save-config-entry", {
    target: id,
    job: `save ${name}`,
    needs,
    run: (api) => write(api, draft.text),
  });
  return (
    <LazyTextEditor
      {...{ name, current, save }}
      noun="entry"
      edit={draft}
      setEdit={(edit) => setDraft(id, edit)}
      conceal={hideNewKeys}
    />
  );
}
