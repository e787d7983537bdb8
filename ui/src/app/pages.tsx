/** The component of each page. Except for Overview, its code loads when it is first opened. */
import { catalog } from "../api/catalog.ts";
import { connection } from "../api/connection.ts";
import { lazy } from "../components/lazy.tsx";
import { Notice } from "../components/states.tsx";
import { OverviewPage } from "../overview/overview-page.tsx";
import { hrefOf } from "../navigation/location.ts";
import type { Page } from "../navigation/routes.ts";

const ServicesPage = lazy(
  "Services",
  async () => (await import("../services/services-page.tsx")).ServicesPage,
);
const ServicePage = lazy(
  "Service",
  async () => (await import("../services/service-page.tsx")).ServicePage,
);
const LookupPage = lazy(
  "Diagnose",
  async () => (await import("../services/diagnose/lookup-page.tsx")).LookupPage,
);
const TroubleshootPage = lazy(
  "Diagnose",
  async () => (await import("../services/diagnose/troubleshoot-page.tsx")).TroubleshootPage,
);
const QueriesPage = lazy(
  "Prepared queries",
  async () => (await import("../queries/queries-page.tsx")).QueriesPage,
);
const QueryPage = lazy(
  "Prepared query",
  async () => (await import("../queries/query-page.tsx")).QueryPage,
);
const IntentionsPage = lazy(
  "Intentions",
  async () => (await import("../mesh/intentions-page.tsx")).IntentionsPage,
);
const ConfigEntriesPage = lazy(
  "Config entries",
  async () => (await import("../mesh/config-entries-page.tsx")).ConfigEntriesPage,
);
const ConfigEntryPage = lazy(
  "Config entry",
  async () => (await import("../mesh/config-entry-page.tsx")).ConfigEntryPage,
);

const NodesPage = lazy("Nodes", async () => (await import("../nodes/nodes-page.tsx")).NodesPage);
const NodePage = lazy("Node", async () => (await import("../nodes/node-page.tsx")).NodePage);

const KvPage = lazy("Key/Value", async () => (await import("../kv/kv-page.tsx")).KvPage);
const CreateKeyPage = lazy(
  "New key",
  async () => (await import("../kv/create-key-page.tsx")).CreateKeyPage,
);
const ChangesPage = lazy(
  "Changes",
  async () => (await import("../changes/changes-page.tsx")).ChangesPage,
);
const AccessPage = lazy(
  "Access",
  async () => (await import("../access/access-page.tsx")).AccessPage,
);

const ClusterPage = lazy(
  "Cluster",
  async () => (await import("../cluster/cluster-page.tsx")).ClusterPage,
);
const DatacentersPage = lazy(
  "Datacenters",
  async () => (await import("../cluster/datacenters-page.tsx")).DatacentersPage,
);
const PeeringsPage = lazy(
  "Peerings",
  async () => (await import("../cluster/peerings-page.tsx")).PeeringsPage,
);
const PreferencesPage = lazy(
  "Preferences",
  async () => (await import("./preferences-page.tsx")).PreferencesPage,
);

export function contentOf(current: Page) {
  // A new cluster has no data before its first leader.
  const hasNoData = connection.value === "no-leader" && catalog.value.value === undefined;
  if (hasNoData && current.name !== "preferences" && current.name !== "datacenters") {
    return <ClusterPage key={current.dc} dc={current.dc} />;
  }

  switch (current.name) {
    case "overview":
      return <OverviewPage key={current.dc} dc={current.dc} />;

    case "services":
      return <ServicesPage />;
    case "service":
      return <ServicePage key={`${current.dc}/${current.service}`} page={current} />;
    case "lookup":
      return <LookupPage page={current} />;
    case "troubleshoot":
      return <TroubleshootPage page={current} />;
    case "queries":
      return <QueriesPage dc={current.dc} />;
    case "query":
      return <QueryPage key={current.id} dc={current.dc} id={current.id} />;
    case "nodes":
      return <NodesPage />;
    case "node":
      return <NodePage key={`${current.dc}/${current.node}`} page={current} />;
    case "kv":
      return <KvPage page={current} />;
    case "create-key":
      return <CreateKeyPage page={current} />;
    case "changes":
      return <ChangesPage key={current.dc} dc={current.dc} />;
    case "access":
    case "access-record":
      return <AccessPage page={current} />;
    case "intentions":
      return <IntentionsPage page={current} />;
    case "config-entries":
      return <ConfigEntriesPage dc={current.dc} />;
    case "config-entry":
      return <ConfigEntryPage key={hrefOf(current)} page={current} />;
    case "peerings":
      return <PeeringsPage page={current} />;
    case "cluster":
      return <ClusterPage key={current.dc} dc={current.dc} />;
    case "datacenters":
      return <DatacentersPage />;
    case "preferences":
      return <PreferencesPage />;
    case "missing":
      return (
        <Notice title="Page not found" text={`There is no page at ${current.path}.`}>
          <a class="button" href={hrefOf({ name: "overview", dc: current.dc })}>
            Open Overview
          </a>
        </Notice>
      );
  }
}
