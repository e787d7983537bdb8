/** All datacenters: a map, and a card for each with its servers, services and replication. */
import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { serversOf, worstLevel, type Facts } from "../../../src/status/index.ts";
import { agentSettings } from "../agent-settings.ts";
import { ICONS } from "../api/cluster-status.ts";
import { client, connection } from "../api/connection.ts";
import {
  datacentersTitle,
  datacenterViewOf,
  isDown,
  type DatacenterView,
} from "./datacenter-view.ts";
import { createFactReader, READING_MAX_MS } from "./fact-reader.ts";
import { polled, useLive } from "../api/live-query.ts";
import { hrefOf } from "../navigation/location.ts";
import { DatacenterMap, distanceText, ServerMark } from "./datacenter-map.tsx";
import { manualHref } from "../components/first-step.tsx";
import { ProblemList } from "./problem-list.tsx";
import { Loading, Notice } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { token, isLoginOpen } from "../api/token.ts";
import { datacenterNames, NO_DATACENTERS, repeat, whileActive } from "./watch-status.ts";
import { PageHeader } from "../components/page-header.tsx";
import { datacenterFacts } from "../api/cluster-status.ts";
import { ClusterTabs } from "./cluster-tabs.tsx";
import "./datacenters-page.css";

const SHOWN_PROBLEMS_MAX = 3;
/** Cards without a known problem keep their order while their facts arrive. */
const RANKS = { critical: 1, warning: 2, unknown: 3, ok: 3 };
const LIST = new Intl.ListFormat("en");
const own = agentSettings.datacenter;

/** The facts of each datacenter that has responded while this page is open, by name. */
const details = signal<ReadonlyMap<string, Facts>>(new Map());
/** The servers that each datacenter has listed last, to name them after it has failed. */
const formerServers = new Map<string, readonly string[]>();

function setDetails(name: string, facts: Facts | undefined): void {
  const servers = facts === undefined ? [] : serversOf(facts).map(({ Name }) => Name);
  if (servers.length > 0) formerServers.set(name, servers);

  const changed = new Map(details.peek());
  if (facts === undefined) changed.delete(name);
  else changed.set(name, facts);
  details.value = changed;
}

/** Reads the facts of a datacenter repeatedly. Returns a function that stops the reading. */
const watchDetails = (name: string): (() => void) =>
  whileActive((stopped) => {
    stopped.addEventListener("abort", () => setDetails(name, undefined));
    const reader = createFactReader({ datacenter: name, isUrgent: false, signal: stopped });
    return repeat(
      stopped,
      () => reader.read({ timeoutMs: READING_MAX_MS, datacenters: NO_DATACENTERS }).complete,
      (facts) => setDetails(name, facts),
    );
  });

export function DatacentersPage() {
  const names = datacenterNames.value;
  const { value: coordinates } = useLive(
    "coordinates",
    polled((options) => client.peek().call("GET /v1/coordinate/datacenters", options)),
  );
  if (connection.value === "no-agent") {
    return <Notice title="Can't load datacenters" text="The agent is not responding." />;
  }
  if (names === undefined) return <Loading title="Datacenters" />;
  if (names.error !== undefined) {
    return <Notice title="Can't load datacenters" text={names.error} />;
  }

  const views = names.value.map((name) =>
    datacenterViewOf({
      name,
      own,
      link: datacenterFacts.value.get(name),
      facts: details.value.get(name),
      formerServers: formerServers.get(name) ?? [],
      coordinates: coordinates ?? [],
    }),
  );
  const ownView = views.find(({ name }) => name === own);
  const others = views.filter((view) => view !== ownView);

  return (
    <>
      <PageHeader
        status={ICONS[worstLevel(views.map(({ level }) => ({ Status: level })))]}
        title={datacentersTitle(views)}
        detail={
          others.length > 0
            ? `As seen from ${own}, with estimated round-trip times.`
            : `${own} is not federated with other datacenters.`
        }
      />
      <ClusterTabs />
      <Outages views={others} />
      <TokenNote />
      {ownView !== undefined && others.length > 0 && (
        <DatacenterMap own={ownView} others={others} onSelect={focusCard} />
      )}
      <div class="datacenters">
        {views.toSorted(worstFirst).map((view) => (
          <Card key={view.name} view={view} />
        ))}
        {others.length === 0 && <SecondDatacenter />}
      </div>
    </>
  );
}

function worstFirst(a: DatacenterView, b: DatacenterView): number {
  const rankOf = (view: DatacenterView): number => (isDown(view) ? 0 : RANKS[view.level]);
  return rankOf(a) - rankOf(b) || Number(b.name === own) - Number(a.name === own);
}

/** Says above the map why datacenters are down, because a long map hides their cards. */
function Outages({ views }: { readonly views: readonly DatacenterView[] }) {
  const problems = views.filter(isDown).flatMap(({ name, problems: [worst] }) => {
    if (worst === undefined) return [];
    return {
      ...worst,
      ID: name,
      Text: worst.Text.startsWith(name) ? worst.Text : `${name}: ${worst.Text}`,
    };
  });
  if (problems.length === 0) return null;
  return (
    <div class="outages">
      <ProblemList problems={problems} dc={own} shownMax={SHOWN_PROBLEMS_MAX} />
    </div>
  );
}

const cardId = (name: string): string => `datacenter-${name}`;

function focusCard(name: string): void {
  const card = document.querySelector<HTMLElement>(`#${CSS.escape(cardId(name))}`);
  card?.focus({ preventScroll: true });
  card?.scrollIntoView({ block: "center" });
}

/** Says once for all cards why they have gaps. */
function TokenNote() {
  const isLimited = [...details.value.values()].some(
    ({ health, catalog }) =>
      catalog.isPartial === true || (health.error !== undefined && health.httpStatus === 403),
  );
  if (!isLimited) return null;
  return (
    <p class="token-note with-action">
      <span>
        Your token can't see everything. Use a global token with <code>operator:read</code>, plus{" "}
        <code>node:read</code> and <code>service:read</code> for all names.
      </span>
      <button type="button" onClick={() => (isLoginOpen.value = true)}>
        {token.value === "" ? "Log in" : "Use another token"}
      </button>
    </p>
  );
}

function Card({ view }: { readonly view: DatacenterView }) {
  const { name, state, level, services, replication, problems, unknownTopics } = view;
  // A new leader makes the former facts outdated, so the reading starts again at once.
  const leader = datacenterFacts.value.get(name)?.leader.value;
  useEffect(() => (leader === undefined ? undefined : watchDetails(name)), [name, leader]);
  const roles = [
    ...(name === own ? ["this agent"] : []),
    ...(name === agentSettings.primaryDatacenter ? ["primary"] : []),
  ];

  return (
    <section id={cardId(name)} class={`panel is-${level}`} aria-label={name} tabIndex={-1}>
      <div class="card-heading">
        <StatusIcon status={ICONS[level]} label={level} />
        <h2>
          <a href={hrefOf({ name: "cluster", dc: name })}>{name}</a>
        </h2>
        <span class="detail">{roles.join(", ")}</span>
        <span class={`distance ${state}`}>
          {state === "pending" ? "waiting" : distanceText(view)}
        </span>
      </div>
      <dl>
        <Servers view={view} />
        {services !== "" && (
          <div>
            <dt>Services</dt>
            <dd>
              <a href={hrefOf({ name: "services", dc: name })}>{services}</a>
            </dd>
          </div>
        )}
        {replication !== "" && (
          <div>
            <dt>Replicates</dt>
            <dd>{replication}</dd>
          </div>
        )}
        {unknownTopics.length > 0 && (
          <div>
            <dt>Unknown</dt>
            <dd class="detail">{LIST.format(unknownTopics)}</dd>
          </div>
        )}
      </dl>
      <ProblemList problems={problems} dc={name} shownMax={SHOWN_PROBLEMS_MAX} />
    </section>
  );
}

function Servers({ view }: { readonly view: DatacenterView }) {
  const { servers, hasAllServers, leaderAddress } = view;
  return (
    <>
      {servers.length > 0 && (
        <div>
          <dt>Servers</dt>
          <dd>
            <ul class="server-names">
              {servers.map((server) => (
                <li key={server.name}>
                  <ServerMark server={server} />
                  {server.name}
                  {server.isLeader && <small> leader</small>}
                  <span class="offscreen">, {server.level}</span>
                </li>
              ))}
              {!hasAllServers && (
                <li>
                  <small>and possibly more</small>
                </li>
              )}
            </ul>
          </dd>
        </div>
      )}
      {leaderAddress !== "" && (
        <div>
          <dt>Leader</dt>
          <dd>{leaderAddress}</dd>
        </div>
      )}
    </>
  );
}

function SecondDatacenter() {
  return (
    <div class="panel placeholder">
      <h2>No other datacenters</h2>
      <p class="detail">
        Each datacenter has its own servers and keeps working if another one fails. Apps can look up
        services in any datacenter.
      </p>
      <a class="link" href={manualHref("docs/datacenters/federation.md")} target="_blank">
        Add a datacenter
      </a>
    </div>
  );
}
