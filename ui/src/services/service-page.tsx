/** A service: its state and actions above the open tab. */
import type { CheckServiceNode } from "@rollcall/client";
import { useRef } from "preact/hooks";
import {
  commonTraitText,
  compareInstances,
  instanceOf,
  markRestarts,
  NO_FAULTS,
  sidecarText,
  uncheckedText,
  unsyncedTexts,
  withSidecars,
  type Instance,
} from "../../../src/status/index.ts";
import { faults, faultsNote, overview } from "../api/catalog.ts";
import { client } from "../api/connection.ts";
import { useLive } from "../api/live-query.ts";
import { useAllowed } from "../api/permission.ts";
import { hrefOf, queryValue, setQueryValue } from "../navigation/location.ts";
import type { Page, ServiceTab } from "../navigation/routes.ts";
import { Basis, Findings } from "../components/findings.tsx";
import { lazy } from "../components/lazy.tsx";
import { Failure, Loading, PartialNote } from "../components/states.tsx";
import { Tabs } from "../components/tabs.tsx";
import { useFailover } from "../map/read-failover.ts";
import { isSidecar, useMeshEndpoints } from "../mesh/sidecars.ts";
import { FailOpenNotice, useFailOpenSwitch } from "./fail-open-notice.tsx";
import { FailoverDialog } from "./failover-dialog.tsx";
import { InstancesTab } from "./instances-tab.tsx";
import { MaintenanceDialog } from "./maintenance-dialog.tsx";
import { useRollouts } from "./read-rollouts.ts";
import { ServiceHeader } from "./service-header.tsx";
import type { ServiceView } from "./service-view.ts";
import { SummaryTab } from "./summary/summary-tab.tsx";
import { UnknownService } from "./unknown-service.tsx";

const AS_TAB = { isTab: true };
const ChangesTab = lazy(
  "Changes",
  async () => (await import("./health/changes-tab.tsx")).ChangesTab,
  AS_TAB,
);
const UsedBy = lazy("Usage", async () => (await import("../usage/used-by.tsx")).UsedBy, AS_TAB);
const MeshTab = lazy("Mesh", async () => (await import("../mesh/mesh-tab.tsx")).MeshTab, AS_TAB);

const TABS: readonly (readonly [label: string, tab?: ServiceTab])[] = [
  ["Summary"],
  ["Instances", "instances"],
  ["Changes", "changes"],
  ["Usage", "usage"],
  ["Mesh", "mesh"],
];

type PageProps = Readonly<{ page: Extract<Page, { name: "service" }> }>;

export function ServicePage({ page }: PageProps) {
  const { dc, service } = page;
  const {
    value: records,
    error,
    isPartial,
  } = useLive(`${dc} ${service}`, async (options) => {
    const request = { ...options, path: service };
    const answer = await client.peek().call("GET /v1/health/service/:service", request);
    return { ...answer, value: (answer.value ?? []) as readonly CheckServiceNode[] };
  });
  const endpoints = useMeshEndpoints(service, dc);
  const failover = useFailover(service);
  const rollouts = useRollouts(records ?? []);
  const mayRead = useAllowed("service", service, "read");
  const lastReader = useRef<unknown>(undefined);

  if (records === undefined || endpoints === undefined || faults.value === undefined) {
    if (error === undefined) return <Loading title={service} />;
    const needs = `\`service:read\` on \`${service}\``;
    return <Failure title={`Can't load ${service}`} error={error} needs={needs} />;
  }

  // The page stays when the last instance leaves, but not when another token hides them all.
  const health = overview.value?.all.get(service);
  if (records.length > 0 || health?.total === 0 || failover.value?.state === "failed-over") {
    lastReader.current = client.value;
  }
  const isHidden = records.length === 0 && (isPartial || !mayRead);
  // A name without instances can still have a history, callers and routes.
  if (isHidden || (lastReader.current !== client.value && page.tab === undefined)) {
    return <UnknownService service={service} dc={dc} isPartial={isPartial} />;
  }

  const proxies = endpoints.filter(isSidecar);
  const checked = withSidecars(records.map(instanceOf), proxies);
  const instances = markRestarts(checked, health).toSorted(compareInstances);
  const view = { service, dc, instances, proxies, failover, rollouts };
  return (
    <Service
      {...{ page, view, error, isPartial }}
      isInMesh={endpoints.length > 0 || instances.some(isGateway)}
    />
  );
}

const isGateway = ({ record }: Instance): boolean =>
  record.Service.Kind?.endsWith("-gateway") === true;

type ServiceProps = PageProps &
  Readonly<{ view: ServiceView; error: Error | undefined; isPartial: boolean; isInMesh: boolean }>;

function Service({ page, view, error, isPartial, isInMesh }: ServiceProps) {
  const { service, dc, instances, proxies } = view;
  const failOpen = useFailOpenSwitch(view);
  const current = page.instance === undefined ? page.tab : "instances";
  const tabs = TABS.filter(([, tab]) => tab !== "mesh" || isInMesh || current === tab).map(
    ([label, tab]) => ({
      label,
      href: hrefOf({ name: "service", dc, service, ...(tab && { tab }) }),
      isCurrent: tab === current,
    }),
  );

  const nodes = [...instances, ...proxies].map(({ node }) => node);
  const findings = [
    ...unsyncedTexts(faults.value ?? NO_FAULTS, nodes),
    sidecarText(service, proxies),
    commonTraitText(instances),
  ];
  const action = queryValue("action");

  return (
    <>
      <ServiceHeader {...{ view, error, isPartial, failOpen }} />
      <Tabs label="Service" tabs={tabs} />
      <PartialNote isPartial={isPartial} />
      {(current === undefined || current === "instances") && (
        <>
          <Basis texts={[uncheckedText(instances), faultsNote.value]} />
          <Findings texts={findings} />
          <FailOpenNotice failOpen={failOpen} isOffered={false} />
        </>
      )}

      {current === undefined && <SummaryTab {...view} />}
      {current === "instances" && <InstancesTab view={view} opened={page.instance} />}
      {current === "changes" && <ChangesTab {...view} />}
      {current === "usage" && <UsedBy question="service" name={service} />}
      {current === "mesh" && <MeshTab service={service} dc={dc} />}

      {action === "maintenance" && <MaintenanceDialog view={view} close={closeDialog} />}
      {action === "failover" && <FailoverDialog view={view} close={closeDialog} />}
    </>
  );
}

const closeDialog = (): void => setQueryValue("action", "");
