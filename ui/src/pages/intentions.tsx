/** Intentions: may one service connect to another, and the list of the rules that decide it. */
import type { Intention, IntentionInput } from "@rollcall/client";
import { useState } from "preact/hooks";
import { catalog } from "../catalog.ts";
import { client, writeObstacle } from "../connection.ts";
import {
  ANY,
  decidingIntention,
  intentionsOf,
  intentionsTitle,
  reasonText,
  sameConnection,
  type Connection,
} from "../intentions.ts";
import { useLive, withoutIndex, type ReadOptions } from "../live-query.ts";
import { hrefOf, open, queryValue } from "../location.ts";
import { say, sayChanged } from "../parts/messages.tsx";
import { Rows } from "../parts/rows.tsx";
import { Failure, Loading, PartialNote } from "../parts/states.tsx";
import type { Page } from "../routes.ts";

type IntentionsPageOf = Extract<Page, { name: "intentions" }>;
type Action = "allow" | "deny";

interface Answer {
  readonly intentions: readonly Intention[];
  /** Undefined if the token may not ask. */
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
      if (error.status === 403) return undefined;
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
  if (value === undefined) {
    if (error === undefined) return <Loading title="Intentions" />;
    return (
      <Failure title="The intentions cannot be shown" error={error} needs="`intentions:read`" />
    );
  }
  const { isAllowed } = value;
  const shown = intentionsOf(value.intentions, service);
  const isAsked = source !== "" && destination !== "";
  const reason = reasonText(decidingIntention(value.intentions, connection), isAllowed === true);
  return (
    <>
      <nav class="crumbs" aria-label="Path">
        {service === "" ? (
          <a href={hrefOf({ name: "access", dc, section: "tokens" })}>Access</a>
        ) : (
          <>
            <a href={hrefOf({ name: "service", dc, service })}>{service}</a>
            <a href={hrefOf({ name: "intentions", dc, service: "" })}>All intentions</a>
          </>
        )}
      </nav>
      <h1>{intentionsTitle(connection, isAllowed, shown)}</h1>
      <p class="detail">
        The first matching intention decides. Intentions apply to connections through the service
        mesh.
      </p>
      {isAsked && isAllowed !== undefined && (
        <p class="finding">
          {reason
            .split("`")
            .map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}
        </p>
      )}
      <PartialNote isPartial={isPartial} />
      <Question
        key={`${source} ${destination}`}
        page={page}
        connection={connection}
        intentions={value.intentions}
      />
      {shown.length === 0 ? (
        <p class="empty">
          There are no intentions{service === "" ? "" : ` for ${service}`}. Enter two services to
          allow or deny their connections.
        </p>
      ) : (
        <div class="table">
          <Rows
            label="Intentions"
            items={shown}
            keyOf={(one) => one.ID ?? arrow(one)}
            class="intentions"
          >
            {(intention) => <Cells intention={intention} />}
          </Rows>
        </div>
      )}
    </>
  );
}

interface QuestionProps {
  readonly page: IntentionsPageOf;
  readonly connection: Connection;
  readonly intentions: readonly Intention[];
}

/** More names would make the browser's list slow. */
const NAMES_MAX = 500;

/** Asks about a connection, or decides about it with an intention. */
function Question({ page, connection, intentions }: QuestionProps) {
  const [{ source, destination }, setConnection] = useState(connection);
  const names = (catalog.value.value?.Services ?? []).slice(0, NAMES_MAX);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const asked = { source: source.trim(), destination: destination.trim() };
    const action = (event.submitter as HTMLButtonElement | null)?.value ?? "";
    const show = (): void => open(hrefOf(page, asked));
    if (action === "") show();
    else void decide(intentions, asked, action as Action).then((isDone) => isDone && show());
  };
  const isDisabled = writeObstacle.value !== "";
  return (
    <form class="filters questions connection" onSubmit={submit}>
      <label>
        May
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
        connect to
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
      <datalist id="services">
        {names.map(({ Name }) => (
          <option key={Name} value={Name} />
        ))}
      </datalist>
      <button type="submit" class="primary">
        Check
      </button>
      <button type="submit" value="allow" disabled={isDisabled} title={writeObstacle.value}>
        Allow
      </button>
      <button type="submit" value="deny" disabled={isDisabled} title={writeObstacle.value}>
        Deny
      </button>
    </form>
  );
}

const arrow = ({ SourcePeer, SourceName, DestinationName }: Intention): string =>
  `${SourcePeer ? `peer:${SourcePeer}/` : ""}${SourceName} → ${DestinationName}`;

/** Returns what a request can contain: lists and maps are never null there. */
const inputOf = ({ Hash: _hash, ...fields }: Partial<Intention>): IntentionInput =>
  // The agent accepts its own null values.
  fields as IntentionInput;

type Named = Partial<Intention> & Pick<Intention, "SourceName" | "DestinationName">;
const namesOf = (one: Named) => ({ source: one.SourceName, destination: one.DestinationName });

/** An intention with an ID is written by it: a write by name removes the IDs of all intentions for the destination. */
const update = (intention: Named): Promise<unknown> => {
  const [api, body] = [client.peek(), inputOf(intention)];
  return intention.ID
    ? api.call("PUT /v1/connect/intentions/:intention", { path: intention.ID, body })
    : api.call("PUT /v1/connect/intentions/exact", { ...namesOf(intention), body });
};
const remove = (intention: Named): Promise<unknown> =>
  intention.ID
    ? client.peek().call("DELETE /v1/connect/intentions/:intention", { path: intention.ID })
    : client.peek().call("DELETE /v1/connect/intentions/exact", namesOf(intention));

/** @param hasId whether the server assigns an ID, which replaces the given one */
async function create({ ID: _id, ...intention }: Named, hasId: boolean): Promise<Named> {
  if (!hasId) return update(intention).then(() => intention);
  const body = inputOf(intention);
  return {
    ...intention,
    ...(await client.peek().call("POST /v1/connect/intentions", { body })).value,
  };
}

async function attempt(work: () => Promise<void>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    say((error as Error).message, { isError: true });
    return false;
  }
}

/** Changes the intention for these two services, or creates it. */
const decide = (
  intentions: readonly Intention[],
  connection: Connection,
  action: Action,
): Promise<boolean> =>
  attempt(async () => {
    const known = sameConnection(intentions, connection);
    const { source: SourceName, destination: DestinationName } = connection;
    const text = `${action === "allow" ? "Allowed" : "Denied"} ${SourceName} → ${DestinationName}`;
    if (known !== undefined) {
      await update({ ...known, Action: action });
      sayChanged(text, () => update(known));
      return;
    }
    const hasIds = intentions.some((one) => one.DestinationName === DestinationName && one.ID);
    const created = await create({ SourceName, DestinationName, Action: action }, hasIds);
    sayChanged(text, () => remove(created));
  });

const deleteIntention = (intention: Intention): Promise<boolean> =>
  attempt(async () => {
    await remove(intention);
    sayChanged(`Deleted the intention ${arrow(intention)}`, () =>
      create(intention, Boolean(intention.ID)),
    );
  });

function Cells({ intention }: { readonly intention: Intention }) {
  const { SourceName, DestinationName, Action, Description } = intention;
  const isAllowed = Action === "allow";
  const other = isAllowed ? "deny" : "allow";
  const connection = { source: SourceName, destination: DestinationName };
  // Only a config entry can change the source of a peer.
  const isDisabled = writeObstacle.value !== "" || Boolean(intention.SourcePeer);
  return (
    <>
      <span role="cell" class="name">
        {arrow(intention)}
      </span>
      <span role="cell">{isAllowed ? "allowed" : "denied"}</span>
      <span role="cell" class="reason">
        {Description}
      </span>
      <span role="cell" class="row-actions">
        <button
          type="button"
          aria-label={`${isAllowed ? "Deny" : "Allow"} ${arrow(intention)}`}
          disabled={isDisabled}
          onClick={() => void decide([intention], connection, other)}
        >
          {isAllowed ? "Deny" : "Allow"}
        </button>
        <button
          type="button"
          aria-label={`Delete ${arrow(intention)}`}
          disabled={isDisabled}
          onClick={() => void deleteIntention(intention)}
        >
          Delete
        </button>
      </span>
    </>
  );
}
