/** The frame around all pages: header, navigation, banners, dialogs and messages. */
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { agentSettings } from "../api/agent-settings.ts";
import icon from "../../rollcall.svg";
import { brokenNodes, catalog, datacenters, loadDatacenters, overview } from "../api/catalog.ts";
import { after } from "../browser.ts";
import { clusterStatus, ICONS, isKnownProblem } from "../cluster/cluster-status.ts";
import { checkConnection, connection, connectionSinceMs, datacenter } from "../api/connection.ts";
import { hrefOf, open, page } from "./location.ts";
import { isCompletingLogin } from "../login/login.ts";
import { inDatacenter, type Page } from "./routes.ts";
import { overviewTitle, type Topic } from "../../../src/status/index.ts";
import { isKeyListOpen, isSearchOpen, KEY_LIST } from "./shortcuts.ts";
import { timeOfDay } from "../components/time.ts";
import { token } from "../api/token.ts";
import { Dialog } from "../components/dialog.tsx";
import { manualHref } from "../components/first-step.tsx";
import { isLoginOpen, Login } from "../login/login-dialog.tsx";
import { Menu } from "./menu.tsx";
import { Messages } from "../components/messages.tsx";
import { SearchDialog } from "../search/search-dialog.tsx";
import { Loading } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";

interface Entry {
  readonly label: string;
  readonly to: (dc: string) => Page;
  readonly pages: readonly Page["name"][];
  readonly problems: () => number;
}

/** Counts the servers or datacenters that have known problems in these topics of the status. */
function problemCount(...names: readonly string[]): number {
  const subjects = (clusterStatus.value?.topics ?? [])
    .flatMap(({ Name, Problems }) => (names.includes(Name) ? Problems : []))
    .filter(isKnownProblem)
    .flatMap(({ ID }) => ID.split("/")[1] ?? []);
  return new Set(subjects).size;
}

const ENTRIES: readonly Entry[] = [
  {
    label: "Services",
    to: (dc) => ({ name: "services", dc }),
    pages: ["services", "service", "lookup", "troubleshoot"],
    problems: () => overview.value?.affectedCount ?? 0,
  },
  {
    label: "Nodes",
    to: (dc) => ({ name: "nodes", dc }),
    pages: ["nodes", "node"],
    problems: () => brokenNodes.value.length,
  },
  {
    label: "Key/Value",
    to: (dc) => ({ name: "kv", dc, path: "" }),
    pages: ["kv", "create-key"],
    problems: () => 0,
  },
  {
    label: "Changes",
    to: (dc) => ({ name: "changes", dc }),
    pages: ["changes"],
    problems: () => 0,
  },
  {
    label: "Mesh",
    to: (dc) => ({ name: "config-entries", dc }),
    pages: ["config-entries", "config-entry", "peerings"],
    problems: () => 0,
  },
  {
    label: "Access",
    to: (dc) => ({ name: "access", dc, section: "tokens" }),
    pages: ["access", "access-record", "intentions"],
    problems: () => 0,
  },
  {
    label: "Servers",
    to: (dc) => ({ name: "servers", dc }),
    pages: ["servers"],
    problems: () => problemCount("Servers", "Disks", "Certificates"),
  },
  {
    label: "Datacenters",
    to: (dc) => ({ name: "datacenters", dc }),
    pages: ["datacenters"],
    problems: () => problemCount("Datacenters", "Replication"),
  },
  {
    label: "Status",
    to: (dc) => ({ name: "status", dc }),
    pages: ["status"],
    problems: () => 0,
  },
];

export function Frame({ children }: { readonly children: ComponentChildren }) {
  return (
    <>
      <a class="skip" href="#main" target="_self">
        Skip to the content
      </a>
      <Header />
      <Navigation />
      <main id="main" tabIndex={-1}>
        <Banner />
        <StatusBanners />
        {isCompletingLogin.value ? <Loading title="Logging in" /> : children}
      </main>
      <Announcement />
      <Messages />
      <SearchDialog />
      <KeyList />
      <Login />
    </>
  );
}

function Header() {
  const dc = datacenter.value;
  const names = [...new Set([dc, ...datacenters.value])].toSorted();
  return (
    <header>
      <a class="brand" href={hrefOf({ name: "services", dc: agentSettings.datacenter })}>
        <img src={icon} alt="" width="20" height="20" />
        Rollcall
      </a>
      <select
        aria-label="Datacenter"
        onFocus={() => void loadDatacenters()}
        onChange={(event) => open(hrefOf(inDatacenter(page.value, event.currentTarget.value)))}
      >
        {names.map((name) => (
          <option key={name} selected={name === dc}>
            {name}
          </option>
        ))}
      </select>
      <button type="button" class="search-box" onClick={() => (isSearchOpen.value = true)}>
        <span>
          Search <span class="examples">services, nodes and keys</span>
        </span>
        <kbd>/</kbd>
      </button>
      <StatusLink />
      <LiveState />
      {agentSettings.hasAcls && token.value === "" && (
        <button type="button" onClick={() => (isLoginOpen.value = true)}>
          Log in
        </button>
      )}
      <Menu />
    </header>
  );
}

/** Shows the verdict of `rollcall status` in the header. Phones show only its icon. */
function StatusLink() {
  const status = clusterStatus.value;
  if (status === undefined || (status.isPending && status.level !== "critical")) return null;
  const { level } = status;
  return (
    <a class={`status-link is-${level}`} href={hrefOf({ name: "status", dc: datacenter.value })}>
      <StatusIcon status={ICONS[level]} label="" />
      <span>Status: {level}</span>
    </a>
  );
}

function LiveState() {
  const isLive = connection.value === "connected" && catalog.value.error === undefined;
  return <span class={isLive ? "live" : "live off"}>{isLive ? "Live" : "Not live"}</span>;
}

/** Phones show the first entries, and the others after a click on More. */
const PHONE_ENTRIES = 3;

function Navigation() {
  const [isOpen, setOpen] = useState(false);
  const current = page.value.name;
  useEffect(() => setOpen(false), [current]);
  const rest = ENTRIES.slice(PHONE_ENTRIES);
  const isCurrent = rest.some(({ pages }) => pages.includes(current));
  return (
    <nav aria-label="Pages" class={isOpen ? "open" : ""}>
      {ENTRIES.map((entry) => (
        <NavigationLink key={entry.label} entry={entry} />
      ))}
      <a class="manual" href={manualHref("docs/README.md")} target="_blank">
        Manual
      </a>
      <button
        type="button"
        class={isCurrent ? "more current" : "more"}
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        More
      </button>
    </nav>
  );
}

function NavigationLink({ entry }: { readonly entry: Entry }) {
  const count = entry.problems();
  const isCurrent = entry.pages.includes(page.value.name);
  return (
    <a href={hrefOf(entry.to(datacenter.value))} aria-current={isCurrent ? "page" : undefined}>
      {entry.label}
      {count > 0 && (
        <span class="count" aria-label={`${count} with problems`}>
          {count}
        </span>
      )}
    </a>
  );
}

/**
 * Whether each page names a topic. Failing services have their count in the navigation, and a
 * missing leader has its own banner. A warning about the quota announces that writes will fail.
 */
function needsBanner(topic: Topic): boolean {
  const { Name, Status } = topic;
  if (Name === "Services" || (Name === "Servers" && connection.value === "no-leader")) return false;
  return Name === "Quota" ? isKnownProblem(topic) : Status === "critical";
}

function StatusBanners() {
  const { name, dc } = page.value;
  if (name === "status" || name === "datacenters") return null;
  return (
    <>
      {clusterStatus.value?.topics.filter(needsBanner).map(({ Name, Status, Problems }) => (
        <p key={Name} class={`banner is-${Status}`} role="alert">
          <span>
            <strong>{Name}:</strong> {Problems[0]?.Text}
          </span>
          <a class="button" href={hrefOf({ name: "status", dc })}>
            Details
          </a>
        </p>
      ))}
    </>
  );
}

/** Says how old the data is while there is no leader, or no agent. */
function Banner() {
  if (connection.value === "connected") return null;
  const since = timeOfDay(connectionSinceMs.value);
  const { loadedMs } = catalog.value;
  const age = loadedMs === 0 ? "" : ` Data is from ${timeOfDay(loadedMs)}.`;
  if (connection.value === "no-agent") {
    return (
      <p class="banner" role="alert">
        <strong>The agent has not responded since {since}.</strong>
        {age} It is asked again every few seconds.
        <button type="button" onClick={checkConnection}>
          Try now
        </button>
      </p>
    );
  }
  return (
    <p class="banner" role="alert">
      <strong>No leader since {since}.</strong> The data can be outdated, and nothing can be
      written.
      {page.value.name !== "servers" && (
        <a class="button" href={hrefOf({ name: "servers", dc: datacenter.value })}>
          What to do
        </a>
      )}
    </p>
  );
}

/**
 * The delay before a new title is announced, so that screen readers hear about new problems, but
 * not about every update.
 */
const ANNOUNCE_MS = 10_000;

function Announcement() {
  const title = overview.value === undefined ? "" : overviewTitle(overview.value);
  const [announced, setAnnounced] = useState(title);
  useEffect(() => after(ANNOUNCE_MS, () => setAnnounced(title)), [title]);
  return (
    <p class="offscreen" role="status">
      {announced}
    </p>
  );
}

function KeyList() {
  if (!isKeyListOpen.value) return null;
  return (
    <Dialog title="Keyboard shortcuts" onClose={() => (isKeyListOpen.value = false)}>
      <h2>Keyboard shortcuts</h2>
      <dl class="keys">
        {KEY_LIST.map(([keys, effect]) => (
          <div key={keys}>
            <dt>
              <kbd>{keys}</kbd>
            </dt>
            <dd>{effect}</dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
