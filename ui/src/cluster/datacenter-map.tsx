/**
 * Draws the datacenters around that of the agent, with their servers and their round-trip times.
 * Rows have a fixed height, so the lines need no measuring, and no two of them cross.
 */
import { ICONS } from "../api/cluster-status.ts";
import type { DatacenterView, ServerView } from "./datacenter-view.ts";
import { roundTripText } from "../nodes/round-trip.ts";
import { StatusIcon } from "../components/status-icon.tsx";
import "./datacenter-map.css";

export interface DatacenterMapProps {
  readonly own: DatacenterView;
  readonly others: readonly DatacenterView[];
  readonly onSelect: (name: string) => void;
}

export function DatacenterMap({ own, others, onSelect }: DatacenterMapProps) {
  const half = Math.floor(others.length / 2);
  return (
    <div class="datacenter-map panel" role="group" aria-label="Datacenter map">
      <div class="hub">
        <Site view={own} onSelect={onSelect} />
        <p class="detail">this agent</p>
      </div>
      <Side side="left" views={others.slice(0, half)} onSelect={onSelect} />
      <Side side="right" views={others.slice(half)} onSelect={onSelect} />
      <p class="legend detail" aria-hidden="true">
        <span>
          <ServerMark server={{ isLeader: true, level: "ok" }} /> leader
        </span>
        <span>
          <ServerMark server={{ isLeader: false, level: "ok" }} /> server
        </span>
        <span>
          <ServerMark server={{ isLeader: false, level: "critical" }} /> has a problem
        </span>
        <span>
          <ServerMark server={{ isLeader: false, level: "unknown" }} /> unknown
        </span>
      </p>
    </div>
  );
}

interface SideProps extends Pick<DatacenterMapProps, "onSelect"> {
  readonly side: "left" | "right";
  readonly views: readonly DatacenterView[];
}

function Side({ side, views, onSelect }: SideProps) {
  if (views.length === 0) return null;
  const middle = views.length / 2;
  return (
    <div class={`side ${side}`}>
      <div class="curves">
        <svg viewBox={`0 0 1 ${views.length}`} preserveAspectRatio="none" aria-hidden="true">
          {views.map(({ name, state }, at) => (
            <path
              key={name}
              class={state}
              d={`M0 ${middle}C.6 ${middle} .4 ${at + 0.5} 1 ${at + 0.5}`}
            />
          ))}
        </svg>
      </div>
      <ul>
        {views.map((view) => (
          <li key={view.name} class={view.state}>
            <span class="distance">{distanceText(view)}</span>
            <Site view={view} onSelect={onSelect} />
          </li>
        ))}
      </ul>
    </div>
  );
}

/** Returns the round-trip time to a datacenter, or the reason why requests do not arrive there. */
export function distanceText({ state, roundTripMs }: DatacenterView): string {
  if (state === "unreachable") return "unreachable";
  if (state === "no-leader") return "no leader";
  return roundTripMs === undefined ? "" : roundTripText(roundTripMs);
}

function Site({ view, onSelect }: { readonly view: DatacenterView } & Pick<SideProps, "onSelect">) {
  const { name, level, servers } = view;
  return (
    <button type="button" class={`site is-${level}`} title={name} onClick={() => onSelect(name)}>
      <StatusIcon status={ICONS[level]} label={level} />
      <strong>{name}</strong>
      <span class="marks">
        {servers.map((server) => (
          <ServerMark key={server.name} server={server} />
        ))}
      </span>
    </button>
  );
}

/** Shows a server as a dot. Each state has its own shape, so that they differ without color. */
export function ServerMark({ server }: { readonly server: Omit<ServerView, "name"> }) {
  const { isLeader, level } = server;
  return (
    <svg class={`server-mark is-${level}`} viewBox="0 0 14 14" aria-hidden="true">
      {isLeader && <circle class="ring" cx="7" cy="7" r="6.2" />}
      {level === "ok" && <circle cx="7" cy="7" r="3.6" />}
      {level === "unknown" && <circle class="ring" cx="7" cy="7" r="3" />}
      {level === "warning" && <path d="M7 2.6 11.2 10H2.8z" />}
      {level === "critical" && <path class="cross" d="m4 4 6 6m0-6-6 6" />}
    </svg>
  );
}
