/** The entry point: starts what runs as long as the tab, and shows the page of the address bar. */
import { render } from "preact";
import { useEffect } from "preact/hooks";
import { effect } from "@preact/signals";
import { observeVisibility } from "./browser.ts";
import { catalog, loadDatacenters, startCatalog } from "./api/catalog.ts";
import { observeCutCells } from "./components/column-widths.ts";
import { connection, observeConnection } from "./api/connection.ts";
import { keepDrafts } from "./app/drafts.ts";
import { hrefOf, observeLocation, page } from "./app/location.ts";
import { completeProviderLogin } from "./login/login.ts";
import { LookupPage } from "./services/lookup-page.tsx";
import { NodesPage } from "./nodes/nodes-page.tsx";
import { ServicePage } from "./services/service-page.tsx";
import { ServicesPage } from "./services/services-page.tsx";
import { SettingsPage } from "./app/preferences-page.tsx";
import { Frame } from "./app/frame.tsx";
import { lazy } from "./components/lazy.tsx";
import { Notice } from "./components/states.tsx";
import { OpenUndo } from "./changes/undo-button.tsx";
import { applyPreferences } from "./app/preferences.ts";
import { observeChanges } from "./changes/recent-changes.ts";
import type { Page } from "./app/routes.ts";
import { observeKeys } from "./app/shortcuts.ts";
import { shareToken } from "./api/token.ts";
import "./styles.css";

const AccessPage = lazy(
  "Access",
  async () => (await import("./access/access-page.tsx")).AccessPage,
);
const ChangesPage = lazy(
  "Changes",
  async () => (await import("./changes/changes-page.tsx")).ChangesPage,
);
const IntentionsPage = lazy(
  "Intentions",
  async () => (await import("./mesh/intentions-page.tsx")).IntentionsPage,
);
const TroubleshootPage = lazy(
  "Troubleshooting",
  async () => (await import("./services/troubleshoot-page.tsx")).TroubleshootPage,
);
const ConfigEntriesPage = lazy(
  "Config entries",
  async () => (await import("./mesh/config-entries-page.tsx")).ConfigEntriesPage,
);
const ConfigEntryPage = lazy(
  "Config entry",
  async () => (await import("./mesh/config-entry-page.tsx")).ConfigEntryPage,
);
const CreateKeyPage = lazy(
  "Create a key",
  async () => (await import("./kv/create-key-page.tsx")).CreateKeyPage,
);
const KvPage = lazy("Keys", async () => (await import("./kv/kv-page.tsx")).KvPage);
const NodePage = lazy("Node", async () => (await import("./nodes/node-page.tsx")).NodePage);
const PeeringsPage = lazy(
  "Peerings",
  async () => (await import("./cluster/peerings-page.tsx")).PeeringsPage,
);
const ServersPage = lazy(
  "Servers",
  async () => (await import("./cluster/servers-page.tsx")).ServersPage,
);
const DatacentersPage = lazy(
  "Datacenters",
  async () => (await import("./cluster/datacenters-page.tsx")).DatacentersPage,
);
const StatusPage = lazy(
  "Status",
  async () => (await import("./cluster/status-page.tsx")).StatusPage,
);

function App() {
  const current = page.value;
  useEffect(() => {
    // Screen readers and the title of the tab follow the page.
    document.title = `${titleOf(current)} - Rollcall`;
  }, [current]);
  return (
    <Frame>
      {contentOf(current)}
      <OpenUndo />
    </Frame>
  );
}

function contentOf(current: Page) {
  // A new cluster has no data before its first leader.
  const hasNoData = connection.value === "no-leader" && catalog.value.value === undefined;
  if (hasNoData && current.name !== "status" && current.name !== "datacenters") {
    return <ServersPage />;
  }

  switch (current.name) {
    case "services":
      return <ServicesPage />;
    case "service":
      return <ServicePage key={`${current.dc}/${current.service}`} page={current} />;
    case "lookup":
      return <LookupPage page={current} />;
    case "troubleshoot":
      return <TroubleshootPage page={current} />;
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
    case "servers":
      return <ServersPage />;
    case "datacenters":
      return <DatacentersPage />;
    case "status":
      return <StatusPage dc={current.dc} />;
    case "settings":
      return <SettingsPage />;
    case "missing":
      return (
        <Notice
          title="There is no such page"
          text={current.note || `Nothing is at ${current.path}.`}
        >
          <a class="button" href={hrefOf({ name: "services", dc: current.dc })}>
            Open Services
          </a>
        </Notice>
      );
  }
}

function titleOf(current: Page): string {
  const { dc } = current;
  switch (current.name) {
    case "services":
      return `Services in ${dc}`;
    case "service":
      return `${current.service} in ${dc}`;
    case "lookup":
      return `Lookup of ${current.service} in ${dc}`;
    case "troubleshoot":
      return `Requests of ${current.service} in ${dc}`;
    case "nodes":
      return `Nodes in ${dc}`;
    case "node":
      return `${current.node} in ${dc}`;
    case "kv":
      return `${current.path || "Keys"} in ${dc}`;
    case "create-key":
      return "Create a key";
    case "changes":
      return `Changes in ${dc}`;
    case "access":
    case "access-record":
      return `Access in ${dc}`;
    case "intentions":
      return `Intentions in ${dc}`;
    case "config-entries":
      return `Config entries in ${dc}`;
    case "config-entry":
      return `${current.kind}/${current.entry} in ${dc}`;
    case "peerings":
      return `Peerings of ${dc}`;
    case "servers":
      return `Servers of ${dc}`;
    case "datacenters":
      return "Datacenters";
    case "status":
      return `Status of ${dc}`;
    case "settings":
      return "Settings";
    case "missing":
      return "No such page";
  }
}

// First, so that no other code sees the address with the authorization code.
void completeProviderLogin();
shareToken();
applyPreferences();
observeLocation();
observeVisibility();
observeKeys();
observeCutCells();
startCatalog();
void import("./cluster/watch-status.ts").then(({ watchStatus }) => watchStatus());
observeChanges();
keepDrafts();
effect(() => {
  if (page.value.dc !== "") void loadDatacenters();
});
void observeConnection();
const root = document.querySelector("#app");
if (root !== null) render(<App />, root);
