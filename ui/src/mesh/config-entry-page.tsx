/** A config entry as JSON, and its editor. The servers validate each write. */
import { ApiError, type ConfigKind } from "@rollcall/client";
import { useState } from "preact/hooks";
import { commandLine } from "../components/command-line.ts";
import {
  CONFIG_KINDS,
  exampleOf,
  hideNewKeys,
  isConfigKind,
  parseEntry,
  StoredEntry,
  type ParsedEntry,
} from "./config-entries.ts";
import { replaceEntry } from "./entry-writes.ts";
import { useAction } from "../api/action.ts";
import { client } from "../api/connection.ts";
import { useDraft } from "../api/draft.ts";
import { isEdited, type Edit } from "../editor/edit.ts";
import { useLive, type ReadOptions } from "../api/live-query.ts";
import { hrefOf, open } from "../navigation/location.ts";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { shownTarget } from "../components/first-step.tsx";
import { copy } from "../components/messages.tsx";
import { Failure, Loading, Notice, RequestButton } from "../components/states.tsx";
import { LazyTextEditor, TextView } from "../editor/text-view.tsx";
import { ruleOf } from "./entry-rule.ts";
import { useAllowed } from "../api/permission.ts";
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

/** Returns undefined while the text is invalid. Saving reports why. */
function tryParse(text: string, base?: StoredEntry): ParsedEntry | undefined {
  try {
    return parseEntry(text, base);
  } catch {
    return undefined;
  }
}

function NewEntry({ dc, kind }: Omit<EntryProps, "name">) {
  const draft = useDraft(`new-entry/${kind}`, exampleOf(kind));
  const parsed = tryParse(draft.value);
  const create = useAction("create-entry", {
    target: kind,
    job: "create the entry",
    needs: parsed ? [ruleOf(parsed, "write")] : [],
    draft,
    run: (api) => replaceEntry(api, dc, { from: undefined, to: parseEntry(draft.value) }),
    onDone() {
      if (parsed) open(hrefOf({ name: "config-entry", dc, kind: parsed.kind, entry: parsed.name }));
    },
  });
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
      <LazyTextEditor
        noun="entry"
        name="the new entry"
        edit={{ text: draft.value, base: undefined }}
        setEdit={(edit) => (edit ? draft.set(edit.text) : draft.discard())}
        current={undefined}
        save={create}
        warnings={parsed?.warnings ?? []}
        conceal={hideNewKeys}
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
  const { value, error } = useLive<{ entry: StoredEntry | undefined }>(path, (options) =>
    watchEntry(kind, name, options),
  );
  const isWritable = useAllowed(...ruleOf(props, "write"), "write");
  const [showsKeys, setShowsKeys] = useState(false);
  const entry = value?.entry;
  const draft = useDraft<Edit | undefined>(`entry/${path}`, undefined, isEdited);
  const edit = draft.value;
  const save = useAction("save-entry", {
    target: path,
    job: `save ${path}`,
    needs: [ruleOf(props, "write")],
    draft,
    run: (api) => replaceEntry(api, dc, { from: entry, to: parseEntry(edit?.text ?? "", entry) }),
  });

  if (value === undefined) {
    if (error === undefined) return <Loading title={name} />;
    return <Failure title={`Can't load ${path}`} error={error} needs={needsOf(props, "read")} />;
  }
  if (entry === undefined && edit === undefined) {
    return (
      <Notice title={`${path} does not exist`} text="It was deleted or never existed.">
        <a class="button" href={hrefOf({ name: "config-entry", dc, kind, entry: "" })}>
          Create an entry of this kind
        </a>
      </Notice>
    );
  }

  const command = commandLine("config read", [`-kind=${kind}`, `-name=${name}`], shownTarget());
  const isShown = entry !== undefined && edit === undefined;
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
        {isShown && isWritable && <DeleteEntry dc={dc} entry={entry} />}
        {!isWritable && <RequestButton needs={needsOf(props, "write")} />}
        {isShown && isWritable && (
          <button
            type="button"
            class="primary"
            data-key="e"
            disabled={save.obstacle !== ""}
            title={save.obstacle}
            onClick={() => draft.set({ text: entry.text(), base: entry })}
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
      {edit !== undefined && (
        <LazyTextEditor
          noun="entry"
          name={path}
          edit={edit}
          setEdit={draft.set}
          current={entry}
          save={save}
          warnings={tryParse(edit.text, entry)?.warnings ?? []}
          conceal={hideNewKeys}
        />
      )}
    </>
  );
}

function DeleteEntry({ dc, entry }: Readonly<{ dc: string; entry: StoredEntry }>) {
  const path = `${entry.kind}/${entry.name}`;
  const remove = useAction("delete-entry", {
    target: path,
    job: `delete ${path}`,
    run: (api) => replaceEntry(api, dc, { from: entry, to: undefined }),
    onDone: () => open(hrefOf({ name: "config-entries", dc })),
  });
  return (
    <ConfirmButton action={remove} verb="Delete" object={path}>
      <p>Proxies and gateways apply the change immediately.</p>
    </ConfirmButton>
  );
}
