/** The sidebar: the datacenter, the search, and the sections with their problem counts. */
import { BookOpen, Menu, Search, Settings } from "lucide-static";
import { useEffect, useState } from "preact/hooks";
import logo from "../../rollcall.svg";
import { agentSettings } from "../api/agent-settings.ts";
import { brokenNodes, datacenters, loadDatacenters, overview } from "../api/catalog.ts";
import { datacenter } from "../api/connection.ts";
import { clusterStatus, isKnownProblem } from "../cluster/cluster-status.ts";
import { manualHref } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { AccountMenu } from "./account-menu.tsx";
import { hrefOf, open, page } from "./location.ts";
import { inDatacenter } from "./routes.ts";
import { SECTIONS } from "./sections.ts";
import { isSearchOpen } from "./shortcuts.ts";
import { trailOf } from "./trail.ts";

/** The sections in the bottom bar of a phone. The others are behind its More button. */
const PINNED = new Set(["Overview", "Services", "Key/Value", "Changes"]);

export function Sidebar() {
  const dc = datacenter.value;
  const names = [...new Set([dc, ...datacenters.value])].toSorted();

  return (
    <header class="sidebar">
      <a class="brand" href={hrefOf({ name: "overview", dc: agentSettings.datacenter })}>
        <img src={logo} alt="" width="22" height="22" />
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
      <button
        type="button"
        class="search-box"
        title="Search"
        onClick={() => (isSearchOpen.value = true)}
      >
        <Icon of={Search} />
        <span class="desktop-only">Search</span>
        <kbd class="end" aria-hidden="true">
          {navigator.userAgent.includes("Mac") ? "⌘ K" : "Ctrl K"}
        </kbd>
      </button>
      <Navigation />
    </header>
  );
}

function Navigation() {
  const [isOpen, setOpen] = useState(false);
  useEffect(() => setOpen(false), [page.value]);

  const { dc } = page.value;
  const current = trailOf(page.value)[0]?.[0] ?? "";
  const markOf = (label: string) => (label === current ? "page" : undefined);

  return (
    <nav aria-label="Pages" class={isOpen ? "open" : ""}>
      {SECTIONS.map(({ label, icon, to }) => (
        <a
          key={label}
          class={PINNED.has(label) ? "pinned" : ""}
          href={hrefOf(to(dc))}
          aria-current={markOf(label)}
        >
          <Icon of={icon} />
          {label}
          <ProblemCount count={problemCountOf(label)} />
        </a>
      ))}
      <a class="docs-link" href={manualHref("docs/README.md")} target="_blank">
        <Icon of={BookOpen} />
        Docs
      </a>
      <a href={hrefOf({ name: "preferences", dc })} aria-current={markOf("Preferences")}>
        <Icon of={Settings} />
        Preferences
      </a>
      <AccountMenu />
      <button
        type="button"
        class="pinned phone-only"
        aria-current={PINNED.has(current) ? undefined : true}
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        <Icon of={Menu} />
        More
        {!isOpen && <ProblemCount count={problemCountOf("Nodes") + problemCountOf("Cluster")} />}
      </button>
    </nav>
  );
}

function ProblemCount({ count }: { readonly count: number }) {
  if (count === 0) return null;
  return (
    <span class="problem-count" role="img" aria-label={`${count} with problems`}>
      {count}
    </span>
  );
}

function problemCountOf(section: string): number {
  if (section === "Services") return overview.value?.affectedCount ?? 0;
  if (section === "Nodes") return brokenNodes.value.length;
  if (section !== "Cluster") return 0;

  // Services and members have their own counts.
  const topics = clusterStatus.value?.topics ?? [];
  return topics
    .filter(({ Name }) => Name !== "Services" && Name !== "Members")
    .filter(isKnownProblem).length;
}
