/** The cards of the map. Their content is HTML, which can shorten a long name by itself. */
import { Users } from "lucide-static";
import type { ComponentChildren } from "preact";
import { compareStatus, STATUS_WORDS, type Instance } from "../../../src/status/index.ts";
import { catalog, overview } from "../api/catalog.ts";
import { clusterStatus } from "../api/cluster-status.ts";
import { connection, datacenter } from "../api/connection.ts";
import { hrefOf } from "../navigation/location.ts";
import { Icon } from "../components/icon.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { OTHER_CALLERS } from "./calls.ts";
import { shownTarget, type Failover } from "./failover.ts";
import {
  healthOfInstances,
  isWorking,
  STATE_ICONS,
  stateOf,
  type Health,
  type ServiceState,
} from "./service-state.ts";
import "./map.css";

/** The left edge, the vertical center and the size of a card, in pixels. */
export type Box = Readonly<{ x: number; y: number; width: number; height: number }>;

export const LINE_HEIGHT = 36;
export const ROWS_MAX = 4;
export const cardHeight = (rowCount: number): number =>
  rowCount === 0 ? LINE_HEIGHT : 52 + 24 * rowCount;

/** What a card or a row of the list stands for. */
export interface Subject {
  readonly name: string;
  readonly health: Health | undefined;
  readonly href: string | undefined;
  /** The number of healthy instances, such as `1 of 2`, or why there is none. */
  readonly count: string;
}

/** An anchor without an address is plain text. */
export const linkProps = (href: string | undefined) => (href === undefined ? {} : { href });

export const healthOf = (service: string) => overview.value?.all.get(service);

/** Without a leader or an agent, the map has only the last known state, so nothing is green. */
export function isOutdated(): boolean {
  const servers = clusterStatus.value?.topics.find(({ Name }) => Name === "Servers");
  const hasNoLeader = servers?.Problems.some(({ ID }) => ID === "servers:no-leader") === true;
  return hasNoLeader || connection.value !== "connected";
}

/** Returns the state in which the map draws a service. */
export function shownStateOf(health: Health | undefined): ServiceState {
  if (!isWorking(health)) return stateOf(health);
  if (health?.rolloutProblem) return "degraded";
  return isOutdated() ? "unknown" : stateOf(health);
}

function countText(health: Health): string {
  const { status, passing, total, rolloutProblem } = health;
  if (rolloutProblem && isWorking(health)) return "Rollout stopped";
  if (status === "restarting") return "Restarting";
  return total === 0 ? "No instances" : `${passing} of ${total}`;
}

export function serviceSubject(service: string): Subject {
  const health = healthOf(service);
  if (service === OTHER_CALLERS) {
    return { name: "Other callers", health, href: undefined, count: "" };
  }
  const href = hrefOf({ name: "service", dc: datacenter.value, service });
  const missing = catalog.value.isPartial ? "Unknown" : "Not registered";
  return { name: service, health, href, count: health ? countText(health) : missing };
}

export function targetSubject(failover: Failover): Subject {
  const { name, isPeer, instances } = shownTarget(failover);
  const health = instances && healthOfInstances(instances);
  const dc = isPeer ? datacenter.value : name;
  const href = hrefOf({ name: "service", dc, service: failover.service });
  return { name, health, href, count: health ? countText(health) : "Unknown" };
}

export function SubjectLine({ name, health, count }: Subject) {
  const state = shownStateOf(health);
  return (
    <>
      {count === "" ? (
        <Icon of={Users} />
      ) : (
        <StatusIcon status={STATE_ICONS[state]} label={state} />
      )}
      <b class="truncate" title={name}>
        {name}
      </b>
      <span class={`map-count is-${state}`}>{count}</span>
    </>
  );
}

export function Slot({ box, children }: Readonly<{ box: Box; children: ComponentChildren }>) {
  return (
    <foreignObject {...box} y={box.y - box.height / 2}>
      {children}
    </foreignObject>
  );
}

interface MapCardProps {
  readonly box: Box;
  readonly subject: Subject;
  readonly instances?: readonly Instance[] | undefined;
  readonly rowCount?: number;
  /** Whether the card is a failover target that gets the lookups now. */
  readonly isAnswering?: boolean;
  /** Whether a link to the map has asked for this card. */
  readonly isSelected?: boolean;
}

export function MapCard({
  box,
  subject,
  instances = [],
  rowCount = 0,
  isAnswering,
  isSelected,
}: MapCardProps) {
  const rows = instances
    .toSorted((a, b) => compareStatus(a.status, b.status) || a.id.localeCompare(b.id))
    .slice(0, rowCount);
  const look = isAnswering ? "answering" : shownStateOf(subject.health);
  return (
    <Slot box={box}>
      <a
        class={`map-card is-${look} ${rowCount > 0 ? "has-rows" : ""}`}
        aria-current={isSelected}
        {...linkProps(subject.href)}
      >
        <span class="map-title">
          <SubjectLine {...subject} />
        </span>
        {rows.map((instance) => (
          <InstanceRow key={instance.key} instance={instance} />
        ))}
      </a>
    </Slot>
  );
}

function InstanceRow({ instance: { id, node, status } }: { readonly instance: Instance }) {
  const isUnknown = isOutdated() && (status === "passing" || status === "none");
  return (
    <span class={`map-instance is-${isUnknown ? "unknown" : status}`} title={`${id} on ${node}`}>
      <svg viewBox="0 0 16 16" role="img" aria-label={isUnknown ? "unknown" : STATUS_WORDS[status]}>
        <path d={MARKS[status] ?? "M8 8h0"} />
      </svg>
      <span class="truncate">{id}</span>
      <small class="truncate">{node}</small>
    </span>
  );
}

/** The shapes that tell instances apart without color. A healthy instance has a dot. */
const MARKS: Readonly<Record<string, string>> = {
  critical: "m5 5 6 6m0-6-6 6",
  warning: "M8 5l3.5 6h-7z",
  maintenance: "M6 5v6m4-6v6",
  restarting: "M11 8a3 3 0 1 1-3-3",
};
