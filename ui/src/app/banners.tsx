/** The warnings above every page: a lost connection, and faults that affect the whole cluster. */
import type { Topic } from "../../../src/status/index.ts";
import { catalog } from "../api/catalog.ts";
import { checkConnection, connection, connectionSinceMs } from "../api/connection.ts";
import { clusterStatus, ICONS, isKnownProblem } from "../api/cluster-status.ts";
import { StatusIcon } from "../components/status-icon.tsx";
import { timeOfDay } from "../components/time.ts";
import { hrefOf, page } from "../navigation/location.ts";

/**
 * Whether each page names a topic. Failing services have their count in the navigation, and a
 * missing leader has its own banner. A warning about the quota announces that writes will fail.
 */
function needsBanner(topic: Topic): boolean {
  const { Name, Status } = topic;
  if (Name === "Services" || (Name === "Servers" && connection.value === "no-leader")) return false;
  return Name === "Quota" ? isKnownProblem(topic) : Status === "critical";
}

export function StatusBanners() {
  const { name, dc } = page.value;
  // These pages list the problems themselves.
  if (name === "overview" || name === "cluster" || name === "datacenters") return null;

  return (
    <>
      {clusterStatus.value?.topics.filter(needsBanner).map(({ Name, Status, Problems }) => (
        <p key={Name} class={`banner is-${Status}`} role="alert">
          <StatusIcon status={ICONS[Status]} label="" />
          <span>
            <strong>{Name}:</strong> {Problems[0]?.Text}
          </span>
          <a class="button small" href={hrefOf({ name: "cluster", dc })}>
            Details
          </a>
        </p>
      ))}
    </>
  );
}

/** Shows how old the data is while there is no leader, or no agent. */
export function ConnectionBanner() {
  if (connection.value === "connected") return null;
  const since = timeOfDay(connectionSinceMs.value);

  if (connection.value === "no-agent") {
    const { loadedMs } = catalog.value;
    const age = loadedMs === 0 ? "" : ` Data is from ${timeOfDay(loadedMs)}.`;
    return (
      <p class="banner" role="alert">
        <StatusIcon status="warning" label="" />
        <span>
          <strong>The agent has not responded since {since}.</strong>
          {age} Retrying every few seconds.
        </span>
        <button type="button" class="small" onClick={checkConnection}>
          Retry now
        </button>
      </p>
    );
  }

  const { name, dc } = page.value;
  return (
    <p class="banner is-critical" role="alert">
      <StatusIcon status="critical" label="" />
      <span>
        <strong>No leader since {since}.</strong> Data may be outdated, and changes can't be saved.
      </span>
      {name !== "cluster" && (
        <a class="button small" href={hrefOf({ name: "cluster", dc })}>
          Open Cluster
        </a>
      )}
    </p>
  );
}
