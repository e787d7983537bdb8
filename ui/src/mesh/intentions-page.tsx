/** Intentions: may one service connect to another, and the list of the rules that decide it. */
import { type Intention } from "@rollcall/client";
import { useState } from "preact/hooks";
import { isForbidden } from "../api/errors.ts";
import { useWriteObstacle } from "../api/permission.ts";
import { catalog } from "../api/catalog.ts";
import { columnWidths } from "../components/column-widths.ts";
import { commandLine } from "../components/command-line.ts";
import { client } from "../api/connection.ts";
import { changeIntention, decide } from "./intention-writes.ts";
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
import { useLive, withoutIndex, type ReadOptions } from "../api/live-query.ts";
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
              {(intention) => <Cells intention={intention} intentions={shown} edit={edit} />}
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
  const [{ source, destination }, setConnection] = useState(connection);
  const names = (catalog.value.value?.Services ?? []).map(({ Name }) => Name);

  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const asked = { source: source.trim(), destination: destination.trim() };
    const action = (event.submitter as HTMLButtonElement | null)?.value ?? "";
    const show = (): void => open(hrefOf(page, asked));
    if (action === "allow" || action === "deny") {
      void decide(intentions, asked, action).then((isDone) => isDone && show());
    } else if (action === "permissions") edit(asked);
    else show();
  };

  const name = destination.trim();
  const obstacle = useWriteObstacle(name === "" ? [] : [["intention", name]]);
  const isDisabled = obstacle !== "";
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
          value={source}
          onInput={(event) => setConnection({ source: event.currentTarget.value, destination })}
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
          value={destination}
          onInput={(event) => setConnection({ source, destination: event.currentTarget.value })}
        />
      </label>
      <ServiceNames id="services" names={names} />
      <button type="submit" class="primary">
        Check
      </button>
      <button type="submit" value="allow" disabled={isDisabled} title={obstacle}>
        Allow
      </button>
      <button type="submit" value="deny" disabled={isDisabled} title={obstacle}>
        Deny
      </button>
      <button type="submit" value="permissions" disabled={isDisabled} title={obstacle}>
        Per request…
      </button>
    </form>
  );
}

function Cells({ intention, intentions, edit }: ListProps & { readonly intention: Intention }) {
  const connection = connectionOf(intention);
  const [name, verdict] = [arrow(connection), verdictOf(intention, intentions)];
  const details = [...conditionsOf(intention), intention.Description].filter(Boolean).join("; ");
  const obstacle = useWriteObstacle([["intention", connection.destination]]);

  const button = (label: string, act: () => unknown) => (
    <button
      type="button"
      class="small"
      aria-label={`${label} ${name}`}
      disabled={obstacle !== ""}
      title={obstacle}
      onClick={() => void act()}
    >
      {label}
    </button>
  );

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
        {intention.Permissions?.length
          ? button("Edit", () => edit(connection))
          : verdict === "denied"
            ? button("Allow", () => decide(intentions, connection, "allow"))
            : button("Deny", () => decide(intentions, connection, "deny"))}
        {button("Delete", () =>
          changeIntention(`Deleted the ${name} intention`, {
            connection,
            from: intention,
            to: undefined,
          }),
        )}
      </span>
    </>
  );
}
