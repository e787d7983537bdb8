/** Intentions: may one service connect to another, and the list of the rules that decide it. */
import { type Intention } from "@rollcall/client";
import { useState } from "preact/hooks";
import { isForbidden } from "../api/errors.ts";
import { useAction } from "../api/action.ts";
import { useDraft } from "../api/draft.ts";
import { prepareUndo } from "../api/prepare-undo.ts";
import { ActionButton } from "../components/action-button.tsx";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { catalog } from "../api/catalog.ts";
import { columnWidths } from "../components/column-widths.ts";
import { commandLine } from "../components/command-line.ts";
import { client } from "../api/connection.ts";
import { findEntryOwner } from "./entry-owner.ts";
import { useDecide, writeIntention } from "./intention-writes.ts";
import {
  ANY,
  arrow,
  conditionsOf,
  connectionOf,
  decidingIntention,
  intentionsOf,
  intentionsTitle,
  reasonText,
  verdictOf,
  type Connection,
} from "./intentions.ts";
import { useLive, useLoaded, withoutIndex, type ReadOptions } from "../api/live-query.ts";
import { hrefOf, open, queryValue } from "../navigation/location.ts";
import { needsFilter, TextFilter } from "../components/filters.tsx";
import { FirstStep, shownTarget } from "../components/first-step.tsx";
import { PermissionsDialog } from "./permissions-dialog.tsx";
import { Rows } from "../components/rows.tsx";
import { ServiceNames } from "../components/service-names.tsx";
import { Empty, Failure, Loading, PartialNote, withCode } from "../components/states.tsx";
import type { Page } from "../navigation/routes.ts";
import { PageHeader } from "../components/page-header.tsx";
import { ServicesTabs } from "../components/services-tabs.tsx";
import "./intentions-page.css";

type IntentionsPageOf = Extract<Page, { name: "intentions" }>;

interface Answer {
  readonly intentions: readonly Intention[];
  /** Whether the connection is allowed. Undefined if the token may not ask. */
  readonly isAllowed: boolean | undefined;
}

async function read(options: ReadOptions, { source, destination }: Connection) {
  const api = client.peek();
  const list = await api.call("GET /v1/connect/intentions", options);
  const question = { source: source || ANY, destination: destination || ANY };
  const isAllowed = await api
    .call("GET /v1/connect/intentions/check", { ...withoutIndex(options), ...question })
    .then(({ value }) => value.Allowed)
    .catch((error: { readonly status?: number }) => {
      if (isForbidden(error)) return undefined;
      throw error;
    });
  return { ...list, value: { intentions: list.value ?? [], isAllowed } };
}

/** During a migration, a secondary datacenter can have a history that its primary one lacks. */
async function hasHistory(dc: string): Promise<boolean> {
  const api = client.peek();
  return (await prepareUndo(api, await findEntryOwner(api, dc))) !== undefined;
}

export function IntentionsPage({ page }: { readonly page: IntentionsPageOf }) {
  const { dc, service } = page;
  const connection = {
    source: queryValue("source"),
    destination: queryValue("destination") || service,
  };
  const { source, destination } = connection;
  const { value, error, isPartial } = useLive<Answer>(
    JSON.stringify([dc, source, destination]),
    (options) => read(options, connection),
  );
  const [edited, edit] = useState<Connection>();
  const canUndo = useLoaded(() => hasHistory(dc), dc).value ?? true;

  if (value === undefined) {
    if (error === undefined) return <Loading title="Intentions" />;
    return <Failure title="Can't load intentions" error={error} needs="`intentions:read`" />;
  }

  const { isAllowed } = value;
  const shown = intentionsOf(value.intentions, service);
  const filter = queryValue("filter").trim().toLowerCase();
  const rows = shown.filter((one) => textOf(one).toLowerCase().includes(filter));
  const isAsked = source !== "" && destination !== "";
  const reason = reasonText(decidingIntention(value.intentions, connection), isAllowed === true);

  return (
    <>
      <PageHeader
        title={intentionsTitle(connection, isAllowed, shown)}
        detail={
          isAsked && isAllowed !== undefined
            ? withCode(reason)
            : "Intentions allow or deny connections in the service mesh. The first match wins."
        }
      >
        {service !== "" && (
          <a class="button" href={hrefOf({ ...page, service: "" })}>
            All intentions
          </a>
        )}
      </PageHeader>
      <ServicesTabs />
      <PartialNote isPartial={isPartial} />
      <Question
        key={`${source} ${destination}`}
        page={page}
        connection={connection}
        intentions={value.intentions}
        edit={edit}
      />
      {edited !== undefined && (
        <PermissionsDialog
          dc={dc}
          connection={edited}
          intentions={value.intentions}
          close={() => edit(undefined)}
        />
      )}
      {shown.length === 0 ? (
        <FirstIntention service={service} />
      ) : (
        <div class="stack">
          {needsFilter(shown.length) && (
            <div class="filters" role="search">
              <TextFilter label="Filter intentions" />
            </div>
          )}
          {rows.length === 0 ? (
            <Empty title="No matching intentions" />
          ) : (
            <Rows
              label="Intentions"
              columns={["Source → destination", "Verdict", "Details", "Actions"]}
              items={rows}
              keyOf={(one) => arrow(connectionOf(one))}
              class="intentions"
              widths={columnWidths(shown, { name: (one) => arrow(connectionOf(one)) })}
            >
              {(intention) => <Cells {...{ dc, intention, edit, canUndo }} intentions={shown} />}
            </Rows>
          )}
        </div>
      )}
    </>
  );
}

function FirstIntention({ service }: { readonly service: string }) {
  const destination = service || "db";
  return (
    <FirstStep
      title={service === "" ? "There are no intentions" : `There are no intentions for ${service}`}
      text={`An intention allows or denies connections from one service to another. Enter two services above, or run this command to let \`example\` connect to \`${destination}\`.`}
      command={commandLine("intention create", ["-allow", "example", destination], shownTarget())}
      needs="intentions:write"
      guide="docs/mesh/service-mesh.md"
    />
  );
}

/** The text that the filter searches. */
const textOf = (one: Intention): string =>
  [
    arrow(connectionOf(one)),
    one.Action,
    verdictOf(one, []),
    ...conditionsOf(one),
    one.Description,
  ].join("\n");

interface ListProps {
  readonly intentions: readonly Intention[];
  /** Opens the form for permissions. */
  readonly edit: (connection: Connection) => void;
}
interface QuestionProps extends ListProps {
  readonly page: IntentionsPageOf;
  readonly connection: Connection;
}

/** Asks about a connection, or decides about it with an intention. */
function Question({ page, connection, intentions, edit }: QuestionProps) {
  const id = `connection/${arrow(connection)}`;
  const draft = useDraft(id, connection, () => false);
  const asked = { source: draft.value.source.trim(), destination: draft.value.destination.trim() };
  const names = (catalog.value.value?.Services ?? []).map(({ Name }) => Name);

  const show = (): void => {
    draft.discard();
    open(hrefOf(page, asked));
  };
  const decide = useDecide(intentions, asked, show);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const action = (event.submitter as HTMLButtonElement | null)?.value ?? "";
    if (action === "allow" || action === "deny") decide.start(action);
    else if (action === "permissions") edit(asked);
    else show();
  };

  const { obstacle } = decide;
  return (
    <form class="panel filters questions connection" onSubmit={submit}>
      <label>
        Source{" "}
        <input
          required
          list="services"
          autocomplete="off"
          spellcheck={false}
          placeholder="service, or * for all"
          {...draft.bind("source")}
        />
      </label>
      <label>
        Destination{" "}
        <input
          required
          list="services"
          autocomplete="off"
          spellcheck={false}
          placeholder="service, or * for all"
          {...draft.bind("destination")}
        />
      </label>
      <ServiceNames id="services" names={names} />
      <button type="submit" class="primary">
        Check
      </button>
      <ActionButton action={decide} type="submit" value="allow">
        Allow
      </ActionButton>
      <ActionButton action={decide} type="submit" value="deny">
        Deny
      </ActionButton>
      <button type="submit" value="permissions" disabled={obstacle !== ""} title={obstacle}>
        Per request…
      </button>
    </form>
  );
}

interface CellsProps extends ListProps {
  readonly dc: string;
  readonly intention: Intention;
  readonly canUndo: boolean;
}

function Cells({ dc, intention, intentions, edit, canUndo }: CellsProps) {
  const connection = connectionOf(intention);
  const [name, verdict] = [arrow(connection), verdictOf(intention, intentions)];
  const details = [...conditionsOf(intention), intention.Description].filter(Boolean).join("; ");
  const decide = useDecide(intentions, connection);
  const [label, action] =
    verdict === "denied" ? (["Allow", "allow"] as const) : (["Deny", "deny"] as const);

  return (
    <>
      <span role="cell" class="name">
        {name}
      </span>
      <span role="cell">{verdict}</span>
      <span role="cell" class="reason" title={details}>
        {details}
      </span>
      <span role="cell" class="row-actions">
        {intention.Permissions?.length ? (
          <button
            type="button"
            class="small"
            aria-label={`Edit ${name}`}
            disabled={decide.obstacle !== ""}
            title={decide.obstacle}
            onClick={() => edit(connection)}
          >
            Edit
          </button>
        ) : (
          <ActionButton
            action={decide}
            args={[action]}
            class="small"
            aria-label={`${label} ${name}`}
          >
            {label}
          </ActionButton>
        )}
        <DeleteIntention {...{ dc, intention, canUndo }} />
      </span>
    </>
  );
}

function DeleteIntention({ dc, intention, canUndo }: Omit<CellsProps, keyof ListProps>) {
  const connection = connectionOf(intention);
  const name = arrow(connection);
  const change = { dc, connection, from: intention, to: undefined };
  const remove = useAction("delete-intention", {
    target: name,
    job: `delete the ${name} intention`,
    needs: [["intention", connection.destination]],
    run: (api) => writeIntention(api, change, `Deleted the ${name} intention`),
  });

  return canUndo ? (
    <ActionButton action={remove} class="small" aria-label={`Delete ${name}`}>
      Delete
    </ActionButton>
  ) : (
    <ConfirmButton action={remove} verb="Delete" object={name}>
      <p>You can't undo this, because no change history is available.</p>
    </ConfirmButton>
  );
}
