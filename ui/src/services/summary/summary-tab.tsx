/** The Summary tab: how a service is doing, how to reach it, and who depends on it. */
import { compareInstances } from "../../../../src/status/index.ts";
import { faults } from "../../api/catalog.ts";
import { hrefOf } from "../../navigation/location.ts";
import { Card, MoreLink } from "../../components/card.tsx";
import { useHeldOrder } from "../../components/held-order.ts";
import { Empty } from "../../components/states.tsx";
import { shownTarget } from "../../map/failover.ts";
import { ServiceNeighbors } from "../../map/neighbors.tsx";
import { HealthCard } from "../health/health-card.tsx";
import { InstanceTable } from "../instance-table.tsx";
import { describeHealthy, type ServiceView } from "../service-view.ts";
import { DnsCard } from "./dns-card.tsx";
import { FailoverCard } from "./failover-card.tsx";
import { SettingsCard } from "./settings-card.tsx";
import "./summary.css";

const LOCAL_ROWS_MAX = 6;
const REMOTE_ROWS_MAX = 3;

export function SummaryTab(view: ServiceView) {
  const { service, dc, rollouts } = view;
  const map = hrefOf({ name: "overview", dc }, { focus: service });
  return (
    <div class="with-aside service-summary">
      <HealthCard {...view} />
      <DnsCard {...view} />
      <InstancesCard {...view} />
      <FailoverCard {...view} />
      <Card
        title="Callers and dependencies"
        class="callers-card"
        action={<MoreLink href={map}>Show on map</MoreLink>}
      >
        <ServiceNeighbors service={service} />
      </Card>
      {rollouts.map((rollout) => (
        <SettingsCard key={rollout.prefixes.join()} dc={dc} rollout={rollout} />
      ))}
    </div>
  );
}

function InstancesCard(view: ServiceView) {
  const { service, dc, instances, failover } = view;
  const held = useHeldOrder(instances, ({ key }) => key, service);
  const target = failover.value && shownTarget(failover.value);
  const remote =
    target?.instances?.toSorted(compareInstances).map((one) => ({ ...one, target })) ?? [];
  const rows = [...held.items.slice(0, LOCAL_ROWS_MAX), ...remote.slice(0, REMOTE_ROWS_MAX)];

  const note = [{ name: dc, instances }, ...(target ? [target] : [])]
    .map(
      (place) =>
        `${describeHealthy(place.instances, place.instances === instances ? faults.value : undefined)} in ${place.name}`,
    )
    .join(" · ");
  const all = hrefOf({ name: "service", dc, service, tab: "instances" });

  return (
    <Card
      title="Instances"
      note={note}
      action={
        instances.length > LOCAL_ROWS_MAX && (
          <MoreLink href={all}>Show all {instances.length}</MoreLink>
        )
      }
    >
      <div {...held.handlers}>
        {rows.length === 0 ? (
          <Empty title="No instances" text="The Changes tab shows when they were deregistered." />
        ) : (
          <InstanceTable view={view} rows={rows} />
        )}
      </div>
    </Card>
  );
}
