/** The top of a service's page: its state, and the actions on the whole service. */
import {
  CornerDownRight,
  ExternalLink,
  Link,
  LockOpen,
  Stethoscope,
  Waypoints,
  Wrench,
} from "lucide-static";
import { useState } from "preact/hooks";
import { describeInstances, isHalted } from "../../../src/status/index.ts";
import { agentSettings, dashboardUrlOf } from "../agent-settings.ts";
import { catalog, faults, overview } from "../api/catalog.ts";
import { describeError } from "../api/errors.ts";
import { hrefOf, setQueryValue, urlOf } from "../navigation/location.ts";
import { Icon } from "../components/icon.tsx";
import { Menu } from "../components/menu.tsx";
import { copy } from "../components/messages.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Pill } from "../components/pill.tsx";
import { SERVERS_SERVICE } from "../map/calls.ts";
import { healthOfInstances, STATE_ICONS, stateOf } from "../map/service-state.ts";
import { FailOpenDialog, type FailOpenSwitch } from "./fail-open-notice.tsx";
import { describeDrainedNodes } from "./maintenance.ts";
import { describeCause, type ServiceView } from "./service-view.ts";

/** @param error why the instances could not be read again, in which case `view` may be outdated */
export function ServiceHeader({
  view,
  error,
  isPartial,
  failOpen,
}: Readonly<{
  view: ServiceView;
  error: Error | undefined;
  isPartial: boolean;
  failOpen: FailOpenSwitch;
}>) {
  const { service, dc, instances } = view;
  const [isAsking, setAsking] = useState(false);
  const lost = instances.length === 0 ? overview.value?.all.get(service) : undefined;
  const cause =
    lost?.total === 0
      ? `${lost.reason}.`
      : describeCause(instances, catalog.value.value?.FailingChecks ?? []) ||
        describeDrainedNodes(instances);
  const health = describeInstances(instances, faults.value);
  const detail = error
    ? `This page shows the last known state: ${describeError(error)}`
    : `${isPartial ? health.replace("instance", "visible instance") : health} ${cause}`.trim();
  const pills = error ? <Pill tone="none">Health unknown</Pill> : <Pills {...view} />;
  const dashboard = dashboardUrlOf(agentSettings.dashboardUrl, service, dc);
  const link = urlOf(hrefOf({ name: "service", dc, service }));

  return (
    <PageHeader title={service} detail={detail} pills={pills}>
      {service !== SERVERS_SERVICE && (
        <button type="button" onClick={() => setQueryValue("action", "maintenance")}>
          <Icon of={Wrench} class="desktop-only" />
          Maintenance…
        </button>
      )}
      <button type="button" onClick={() => setQueryValue("action", "failover")}>
        <Icon of={CornerDownRight} class="desktop-only" />
        Failover…
      </button>
      <a class="button primary" data-key="w" href={hrefOf({ name: "lookup", dc, service })}>
        <Icon of={Stethoscope} class="desktop-only" />
        Diagnose
      </a>
      <Menu label="More actions">
        <button type="button" onClick={() => void copy(link, "Link")}>
          <Icon of={Link} />
          Copy link
        </button>
        {dashboard !== "" && (
          <a href={dashboard} target="_blank" rel="noreferrer">
            <Icon of={ExternalLink} />
            Dashboard
          </a>
        )}
        <a href={hrefOf({ name: "intentions", dc, service })}>
          <Icon of={Waypoints} />
          Intentions
        </a>
        {failOpen.state === "off" && (
          <button type="button" onClick={() => setAsking(true)}>
            <Icon of={LockOpen} />
            Fail open…
          </button>
        )}
      </Menu>
      {isAsking && <FailOpenDialog failOpen={failOpen} close={() => setAsking(false)} />}
    </PageHeader>
  );
}

function Pills({ service, dc, instances, rollouts, failover: { value: failover } }: ServiceView) {
  // The summary decides, so that the service has the same state here as in every list.
  const state = stateOf(overview.value?.all.get(service) ?? healthOfInstances(instances));
  const halted = rollouts.find(isHalted);
  const labels = {
    down: `Down in ${dc}`,
    degraded: "Degraded",
    maintenance: "In maintenance",
    restarting: "Restarting",
    unknown: `No instances in ${dc}`,
    healthy: "Healthy",
  };
  return (
    <>
      <Pill tone={STATE_ICONS[state]}>{labels[state]}</Pill>
      {failover?.state === "failed-over" && (
        <Pill tone="accent" icon={CornerDownRight}>
          Failed over to {failover.answering}
        </Pill>
      )}
      {failover?.state === "exhausted" && <Pill tone="critical">No healthy failover target</Pill>}
      {halted !== undefined && <Pill tone="warning">Rollout {halted.state}</Pill>}
    </>
  );
}
