/** A prepared query: its definition, and the instances that it returns now. */
import type { PreparedQuery, PreparedQueryExecuteResponse } from "@rollcall/client";
import { CornerDownRight, Play } from "lucide-static";
import { useState } from "preact/hooks";
import { compareInstances, instanceOf } from "../../../src/status/index.ts";
import { agentSettings } from "../agent-settings.ts";
import { useAction } from "../api/action.ts";
import { reloadQueries } from "../api/live-query.ts";
import { useAllowed } from "../api/permission.ts";
import { prepareUndo } from "../api/prepare-undo.ts";
import { done } from "../api/result.ts";
import { usePolled } from "../api/use-polled.ts";
import { hrefOf, open, queryValue, setQueryValue } from "../navigation/location.ts";
import { Card } from "../components/card.tsx";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { Icon } from "../components/icon.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Pill } from "../components/pill.tsx";
import {
  CardFailure,
  Empty,
  Failure,
  Loading,
  Notice,
  RequestButton,
} from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { secondOfDay } from "../components/time.ts";
import { DnsName, dnsNameOf } from "../components/dns-name.tsx";
import { countInstances } from "../components/count-of.ts";
import { RecentUsers } from "../usage/used-by.tsx";
import { useUsage } from "../usage/read-usage.ts";
import { DEFAULT_PERIOD } from "../usage/usage.ts";
import { QueryDialog } from "./query-dialog.tsx";
import { describeTargets, isTemplate, labelOf } from "./query-draft.ts";
import { writeQuery } from "./query-writes.ts";

const PACE = { everyMs: 5000 };
type Props = Readonly<{ dc: string; query: PreparedQuery }>;

export function QueryPage({ dc, id }: Readonly<{ dc: string; id: string }>) {
  const { value, error } = usePolled(
    async (api, options) => ({ query: await api.query.get(id, options) }),
    PACE,
  );
  if (value === undefined) {
    if (error === undefined) return <Loading title="Prepared query" />;
    return <Failure title="Can't load this query" error={error} needs="`query:read`" />;
  }
  if (value.query !== undefined) return <Query dc={dc} query={value.query} />;

  return (
    <Notice
      title="Query not found"
      text={`It was deleted, or it belongs to a datacenter other than ${dc}.`}
    >
      <a class="button" href={hrefOf({ name: "queries", dc })}>
        All prepared queries
      </a>
    </Notice>
  );
}

function Query({ dc, query }: Props) {
  const [isEditing, setEditing] = useState(false);
  const close = (): void => setEditing(false);
  // Anyone who knows the ID of an unnamed query may change it.
  const mayWrite = useAllowed("query", query.Name, "write") || labelOf(query) === query.ID;
  const service = query.Service.Service;
  const detail = isTemplate(query) ? (
    "A template that answers for every matching name."
  ) : (
    <>
      Looks up healthy instances of <a href={hrefOf({ name: "service", dc, service })}>{service}</a>
      .
    </>
  );

  return (
    <>
      <PageHeader
        title={labelOf(query)}
        detail={
          <>
            {detail}
            {!mayWrite && " To change it, your token needs query:write."}
          </>
        }
      >
        {mayWrite ? (
          <>
            <DeleteQuery dc={dc} query={query} />
            <button type="button" class="primary" data-key="e" onClick={() => setEditing(true)}>
              Edit…
            </button>
          </>
        ) : (
          <RequestButton needs={`\`query:write\` on \`${query.Name}\``} />
        )}
      </PageHeader>
      <div class="with-aside">
        <Result dc={dc} query={query} />
        <Definition query={query} />
      </div>
      {isEditing && <QueryDialog query={query} onSaved={close} close={close} />}
    </>
  );
}

function DeleteQuery({ dc, query }: Props) {
  const [isOpen, setOpen] = useState(false);
  const record = { question: "service", name: query.Service.Service } as const;
  const hasUsage = isOpen && !isTemplate(query);
  const usage = useUsage(hasUsage ? { ...record, period: DEFAULT_PERIOD } : undefined);

  const remove = useAction("delete-query", {
    target: query.ID,
    job: `delete ${labelOf(query)}`,
    onDone: () => open(hrefOf({ name: "queries", dc })),
    async run(api) {
      const findUndo = await prepareUndo(api, dc);
      await writeQuery(api, query, "someone else changed this query", (options) =>
        api.query.delete(query.ID, options),
      );
      return done(`Deleted prepared query ${labelOf(query)}`, await findUndo?.("query", query.ID));
    },
  });

  return (
    <ConfirmButton
      action={remove}
      verb="Delete"
      object={labelOf(query)}
      asksName
      isLoading={hasUsage && usage === undefined}
      onToggle={setOpen}
    >
      <p>
        Callers of <code>{dnsNameOf(labelOf(query), "query")}</code> will get no instances, unless a
        template matches the name.
      </p>
      {hasUsage && (
        <>
          <h3>Recent lookups of the {record.name} service</h3>
          <RecentUsers {...record} usage={usage} />
        </>
      )}
    </ConfirmButton>
  );
}

function Definition({ query }: Pick<Props, "query">) {
  const { ID, Service, DNS, Template, Session, Token } = query;
  const pairs = (meta: object | null): string =>
    Object.entries(meta ?? {})
      .map((pair) => pair.join("="))
      .join(", ");
  const fields = Object.entries({
    Service: Service.Service,
    Peer: Service.Peer,
    "Fails over to": describeTargets(query),
    Returns: Service.OnlyPassing ? "Passing only" : "Passing and warning",
    Tags: Service.Tags?.join(", "),
    "Service metadata": pairs(Service.ServiceMeta),
    "Node metadata": pairs(Service.NodeMeta),
    "Ignored checks": Service.IgnoreCheckIDs?.join(", "),
    "Nearest to": Service.Near,
    Mesh: Service.Connect && "Mesh endpoints only",
    "DNS TTL": DNS.TTL,
    Pattern: Template.Regexp,
    Token: Token && "Runs with its own token",
    Session,
    ID,
  }).filter(([, value]) => value);

  return (
    <Card title="Definition">
      {!isTemplate(query) && (
        <div class="pad">
          <DnsName name={dnsNameOf(labelOf(query), "query")} />
        </div>
      )}
      <dl class="pad query-definition">
        {fields.map(([name, value]) => (
          <div key={name}>
            <dt class="detail">{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
    </Card>
  );
}

function Result({ dc, query }: Props) {
  // A template runs only under a name that fills in its variables.
  const name = isTemplate(query) ? queryValue("name") : query.ID;
  const { value, error, loadedMs } = usePolled(
    async (api, options) => {
      const isMatch =
        name === query.ID ||
        (name !== "" && (await api.query.explain(name, options))?.Query.ID === query.ID);
      return { result: isMatch ? await api.query.execute(name, options) : undefined };
    },
    { ...PACE, reloadKey: `${name} ${query.ModifyIndex}` },
  );

  const run = (event: SubmitEvent): void => {
    event.preventDefault();
    const typed = new FormData(event.currentTarget as HTMLFormElement).get("name");
    if (typeof typed === "string") setQueryValue("name", typed.trim());
    reloadQueries();
  };
  const form = (
    <form class="inline" onSubmit={run}>
      {isTemplate(query) && (
        <input
          name="name"
          aria-label="Name to look up"
          required
          placeholder={`${query.Name}web`}
          defaultValue={name}
        />
      )}
      <button type="submit" class="small">
        <Icon of={Play} />
        Run
      </button>
    </form>
  );
  const content = value?.result ? (
    <Instances dc={dc} result={value.result} />
  ) : (
    <Empty
      title={
        name === "" ? "Enter a name to run this template" : `${name} does not resolve to this query`
      }
    />
  );

  return (
    <Card
      title="Result"
      note={
        value?.result &&
        `As of ${secondOfDay(loadedMs)}${agentSettings.hasAcls && !query.Token ? ", for your token" : ""}`
      }
      action={form}
    >
      {error === undefined ? (
        value && content
      ) : (
        <CardFailure error={error} needs="`service:read`" />
      )}
    </Card>
  );
}

function Instances({ dc, result }: Readonly<{ dc: string; result: PreparedQueryExecuteResponse }>) {
  const {
    Service: service,
    Nodes,
    Datacenter,
    PeerName,
    Failovers,
    ResultsFilteredByACLs,
  } = result;
  const instances = (Nodes ?? []).map(instanceOf).toSorted(compareInstances);
  const hidden = ResultsFilteredByACLs ? "The token cannot read some instances." : "";
  if (instances.length === 0) {
    return (
      <Empty
        title="No instances"
        text={hidden || `The query found no healthy, matching instance of ${service}.`}
      >
        <a class="button" href={hrefOf({ name: "lookup", dc, service })}>
          Diagnose
        </a>
      </Empty>
    );
  }

  return (
    <ul class="list query-result">
      <li>
        <span class="grow">
          {countInstances(instances.length)} from {PeerName || Datacenter}. {hidden}
        </span>
        {Failovers > 0 && (
          <Pill tone="accent" icon={CornerDownRight}>
            Failed over
          </Pill>
        )}
      </li>
      {instances.map(({ key, id, node, address, status }) => (
        <li key={key}>
          <StatusIcon status={status} />
          <span class="grow">
            <b>{id}</b> <small>{node}</small>
          </span>
          <code>{address}</code>
        </li>
      ))}
    </ul>
  );
}
