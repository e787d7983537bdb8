/**
 * The state of all services and nodes, which the navigation, the search and most pages share: the
 * same live queries for the whole UI.
 */
import type { CatalogSummary } from "@rollcall/client";
import { computed, signal } from "@preact/signals";
import { agentSettings } from "../agent-settings.ts";
import { page } from "../navigation/location.ts";
import { wallMs } from "../browser.ts";
import { ownFacts } from "./cluster-status.ts";
import { client, datacenter } from "./connection.ts";
import { describeError } from "./errors.ts";
import { LiveQuery, polled, type ReadOptions } from "./live-query.ts";
import {
  currentOverview,
  faultReason,
  FAULTS_FILTER,
  faultsForService,
  lossesOf,
  memberFaultsOf,
  NO_FAULTS,
  overviewOf,
  type MemberFaults,
} from "../../../src/status/index.ts";

const query = new LiveQuery<CatalogSummary>((options) =>
  client.peek().call("GET /v1/internal/ui/summary", options),
);

/** The list of all services with their nodes is large in a large cluster. */
const SERVICES_EVERY_MS = 30_000;
let last = { api: {}, text: "", atMs: 0, value: NO_FAULTS };

/**
 * Reads the faults that agents report in their gossip tags. There are none for another datacenter,
 * because an agent knows only the members of its own.
 */
async function readFaults(options: ReadOptions) {
  const api = client.peek();
  const answer = { index: "", text: "", isPartial: false };
  if (datacenter.peek() !== agentSettings.datacenter) return { ...answer, value: NO_FAULTS };
  const members = await api.call("GET /v1/agent/members", { ...options, filter: FAULTS_FILTER });
  const { text } = members;
  if (api === last.api && text === last.text && wallMs() - last.atMs < SERVICES_EVERY_MS) {
    return { ...answer, value: last.value };
  }
  const found = memberFaultsOf(members.value ?? []);
  const services = new Map([...found.unsynced.keys()].map((node) => [node, [] as string[]]));
  if (services.size > 0) {
    // The nodes are shown also without their services.
    const all = await api.call("GET /v1/internal/ui/services", options).catch(() => undefined);
    for (const one of all?.value ?? []) {
      for (const node of new Set("PeerName" in one ? [] : one.Nodes)) {
        services.get(node)?.push(one.Name);
      }
    }
  }
  last = {
    api,
    text,
    atMs: wallMs(),
    value: members.value?.length === 0 ? NO_FAULTS : { ...found, services },
  };
  return { ...answer, value: last.value };
}
const faultsQuery = new LiveQuery<MemberFaults>(polled(readFaults));

export const catalog = query.state;
/**
 * The faults that agents report. Undefined until the agent has responded, because no page may call
 * a node healthy before that.
 */
const clusterFaults = computed(() => {
  const { value, error } = faultsQuery.state.value;
  return value ?? (error === undefined ? undefined : NO_FAULTS);
});
/** The faults for the open page. On a service's pages, they include its denied token. */
export const faults = computed(() => {
  const [all, open] = [clusterFaults.value, page.value];
  return all !== undefined && "service" in open ? faultsForService(all, open.service) : all;
});
/** A sentence if the faults that agents report are unknown; otherwise "". */
export const faultsNote = computed(() => {
  const { error } = faultsQuery.state.value;
  const subject = "This page cannot show whether agents are failing to update the catalog";
  if (error !== undefined) return `${subject}: ${describeError(error)}`;
  const dc = datacenter.value;
  return dc === agentSettings.datacenter
    ? ""
    : `${subject}. To check, open the UI on an agent in ${dc}.`;
});
const overviewOfChecks = computed(() => {
  const { value } = catalog.value;
  return value && clusterFaults.value && overviewOf(value, clusterFaults.value);
});
/** The health of all services. Each reading of the facts also lets a stuck restart run out. */
export const overview = computed(() => {
  const [ofChecks, facts] = [overviewOfChecks.value, ownFacts.value];
  const losses = facts ? lossesOf(facts.reports) : new Map<string, string>();
  return ofChecks && currentOverview(ofChecks, { nowWallMs: wallMs(), losses });
});
/** Names of the nodes with failing checks of their own, or with a fault. */
export const brokenNodes = computed(() => {
  const reported = clusterFaults.value ?? NO_FAULTS;
  return (catalog.value.value?.Nodes ?? [])
    .filter(
      ({ Node, Status }) =>
        Status !== "maintenance" && (Status !== "passing" || faultReason(reported, Node) !== ""),
    )
    .map(({ Node }) => Node);
});

export function startCatalog(): void {
  query.start();
  faultsQuery.start();
}

export const datacenters = signal<readonly string[]>([]);

export async function loadDatacenters(): Promise<void> {
  // Without a response the menu has only the current datacenter.
  datacenters.value = await client
    .peek()
    .catalog.datacenters()
    .catch(() => datacenters.peek());
}
