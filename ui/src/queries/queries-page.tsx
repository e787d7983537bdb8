/** The list of prepared queries. */
import type { PreparedQuery } from "@rollcall/client";
import { Plus } from "lucide-static";
import { client } from "../api/connection.ts";
import { useLive } from "../api/live-query.ts";
import { isAllowed } from "../api/permission.ts";
import { token } from "../api/token.ts";
import { hrefOf, queryValue, replace, setQueryValue } from "../navigation/location.ts";
import { columnWidths } from "../components/column-widths.ts";
import { commandLine } from "../components/command-line.ts";
import { matchesFilter, needsFilter, TextFilter } from "../components/filters.tsx";
import { FirstStep, shownTarget } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Rows } from "../components/rows.tsx";
import { CardFailure, Empty, PartialNote, RequestButton } from "../components/states.tsx";
import { dnsNameOf } from "../components/dns-name.tsx";
import { ServicesTabs } from "../components/services-tabs.tsx";
import { QueryDialog } from "./query-dialog.tsx";
import { describeTargets, labelOf } from "./query-draft.ts";

const NEEDS = "`query:read`";

export function QueriesPage({ dc }: { readonly dc: string }) {
  const {
    value: queries,
    error,
    isPartial,
  } = useLive(dc, async (options) => {
    const answer = await client.peek().call("GET /v1/query", options);
    // An agent does not tell an anonymous caller that a list is filtered.
    const isHidden =
      token.peek() === "" && !(await isAllowed({ Resource: "query", Segment: "", Access: "read" }));
    return { ...answer, value: answer.value ?? [], isPartial: answer.isPartial || isHidden };
  });

  return (
    <>
      <PageHeader
        title="Prepared queries"
        detail="Saved service lookups that can fail over to other datacenters."
      >
        <button type="button" class="primary" onClick={() => setQueryValue("action", "create")}>
          <Icon of={Plus} />
          New query
        </button>
      </PageHeader>
      <ServicesTabs />
      {queries === undefined ? (
        error && <CardFailure error={error} needs={NEEDS} />
      ) : (
        <QueryList {...{ dc, queries, isPartial }} />
      )}
      {queryValue("action") === "create" && (
        <QueryDialog
          onSaved={(id) => replace(hrefOf({ name: "query", dc, id }))}
          close={() => setQueryValue("action", "")}
        />
      )}
    </>
  );
}

function QueryList({
  dc,
  queries,
  isPartial,
}: Readonly<{ dc: string; queries: readonly PreparedQuery[]; isPartial: boolean }>) {
  if (queries.length === 0) {
    return isPartial ? (
      <Empty title="No access" text={`To see prepared queries, use a token with ${NEEDS}.`}>
        <RequestButton needs={NEEDS} />
      </Empty>
    ) : (
      <FirstStep
        title="Create your first prepared query"
        text="This command creates a query for the `web` service. If no local instance is healthy, the query tries the two nearest datacenters."
        command={commandLine("query create", ["-nearest=2", "web"], shownTarget())}
        needs="query:write"
        guide="docs/services/prepared-queries.md"
      />
    );
  }

  const shown = queries
    .filter((query) => matchesFilter(labelOf(query), query.Service.Service, describeTargets(query)))
    .toSorted((a, b) => labelOf(a).localeCompare(labelOf(b)));
  return (
    <>
      <PartialNote isPartial={isPartial} />
      {needsFilter(queries.length) && (
        <div class="filters" role="search">
          <TextFilter label="Filter by name, service or target" />
        </div>
      )}
      {shown.length === 0 ? (
        <Empty title="No matching queries" />
      ) : (
        <Rows
          label="Prepared queries"
          class="query-list"
          columns={["Name", "Service", "Fails over to", "DNS name"]}
          items={shown}
          keyOf={({ ID }) => ID}
          widths={columnWidths(queries, { name: labelOf })}
        >
          {(query) => (
            <>
              <span role="cell" class="name">
                <a href={hrefOf({ name: "query", dc, id: query.ID })}>{labelOf(query)}</a>
              </span>
              <span role="cell" class="desktop-only">
                {query.Service.Service}
              </span>
              <span role="cell">{describeTargets(query)}</span>
              <span role="cell" class="reason desktop-only">
                <code>{dnsNameOf(labelOf(query), "query")}</code>
              </span>
            </>
          )}
        </Rows>
      )}
    </>
  );
}
