/** The map as an indented list: each service is followed by those that it calls. */
import { CornerDownRight } from "lucide-static";
import { Icon } from "../components/icon.tsx";
import type { CallGraph } from "./calls.ts";
import type { Failover } from "./failover.ts";
import { linkProps, serviceSubject, SubjectLine, targetSubject } from "./map-card.tsx";

export interface ListEntry {
  readonly service: string;
  readonly depth: number;
  /** Says what the indentation shows, for screen readers. */
  readonly relation: string;
  /** The title of a group that starts with this entry. */
  readonly heading?: string;
  readonly failover?: Failover | undefined;
}

const INDENTS_MAX = 5;

/** Lists a service below each of its callers, and its own calls only the first time. */
export function treeOf(
  services: readonly string[],
  graph: CallGraph,
  failovers: ReadonlyMap<string, Failover>,
): readonly ListEntry[] {
  const entries: ListEntry[] = [];
  const seen = new Set<string>();
  const add = (service: string, depth: number, relation: string): void => {
    entries.push({ service, depth, relation, failover: failovers.get(service) });
    if (seen.has(service)) return;
    seen.add(service);
    const calledBy = `called by ${serviceSubject(service).name}`;
    for (const { to } of graph.dependenciesOf(service)) add(to, depth + 1, calledBy);
  };

  const roots = services.filter((service) => graph.callersOf(service).length === 0);
  // The services of a cycle can all have a caller.
  for (const service of [...roots, ...services]) if (!seen.has(service)) add(service, 0, "");
  return entries;
}

const FAILOVER_WORDS = {
  standby: "Standby in",
  "failed-over": "Failed over to",
  exhausted: "No answer from",
  unknown: "May fail over to",
} as const;

interface MapListProps {
  readonly entries: readonly ListEntry[];
  /** Beside a drawing, the list has no links, because the keyboard reaches the cards. */
  readonly isOffscreen: boolean;
}

export function MapList({ entries, isOffscreen }: MapListProps) {
  const linkTo = (href: string | undefined) => linkProps(isOffscreen ? undefined : href);
  const indent = (depth: number) => ({
    paddingLeft: `${Math.max(16, 24 * Math.min(depth, INDENTS_MAX) - 4)}px`,
  });
  return (
    <ul class={isOffscreen ? "offscreen" : "map-list"}>
      {entries.map(({ service, depth, relation, heading, failover }) => {
        const subject = serviceSubject(service);
        const target = failover && targetSubject(failover);
        return (
          <li key={`${relation} ${service}`}>
            {heading && <small>{heading}</small>}
            <a style={indent(depth)} {...linkTo(subject.href)}>
              {depth > 0 && <Icon of={CornerDownRight} class="detail" />}
              <SubjectLine {...subject} />
              <span class="offscreen">{relation}</span>
            </a>
            {target && (
              <a
                class={`map-failover is-${failover.state}`}
                style={indent(depth + 1)}
                {...linkTo(target.href)}
              >
                <Icon of={CornerDownRight} />
                <b class="truncate">
                  {FAILOVER_WORDS[failover.state]} {target.name}
                </b>
                <span class="map-count">{target.count}</span>
                <span class="offscreen">through the {failover.name} prepared query</span>
              </a>
            )}
          </li>
        );
      })}
    </ul>
  );
}
