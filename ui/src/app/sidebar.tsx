/** The sidebar: the datacenter, the search, and the sections with their problem counts. */
import { BookOpen, Menu, Search, Settings } from "lucide-static";
import { useEffect, useState } from "preact/hooks";
import logo from "../../rollcall.svg";
import { agentSettings } from "../agent-settings.ts";
import { brokenNodes, catalog, datacenters, loadDatacenters, overview } from "../api/catalog.ts";
import { datacenter } from "../api/connection.ts";
import { clusterStatus, isClusterProblem } from "../api/cluster-status.ts";
import { manualHref } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { stateOf } from "../map/service-state.ts";
import { AccountMenu } from "./account-menu.tsx";
import { hrefOf, open, page } from "../navigation/location.ts";
import { inDatacenter } from "../navigation/routes.ts";
import { SECTIONS } from "../navigation/sections.ts";
import { isSearchOpen } from "../search/search-dialog.tsx";
import { trailOf } from "../navigation/trail.ts";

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
          <ProblemCount sections={[label]} />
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
        {!isOpen && <ProblemCount sections={["Nodes", "Cluster"]} />}
      </button>
    </nav>
  );
}

/** Counts the problems of some sections, in the color of the worst one. */
function ProblemCount({ sections }: { readonly sections: readonly string[] }) {
  const problems = sections.map(problemsOf);
  const count = problems.reduce((sum, one) => sum + one.count, 0);
  if (count === 0) return null;

  const level = problems.some(({ isCritical }) => isCritical) ? "critical" : "warning";
  return (
    <span class="problem-count" data-level={level} role="img" aria-label={`${count} with problems`}>
      {count}
    </span>
  );
}

function problemsOf(section: string): Readonly<{ count: number; isCritical: boolean }> {
  if (section === "Services" && overview.value !== undefined) {
    const { affectedCount, attention, onFailingNodes } = overview.value;
    const isCritical = [...attention, ...onFailingNodes].some((one) => stateOf(one) === "down");
    return { count: affectedCount, isCritical };
  }
  if (section === "Nodes") {
    const nodes = catalog.value.value?.Nodes ?? [];
    return { count: brokenNodes.value.length, isCritical: nodes.some(hasCriticalStatus) };
  }
  if (section !== "Cluster") return { count: 0, isCritical: false };

  // Services and members have their own counts.
  const topics = (clusterStatus.value?.topics ?? [])
    .filter(({ Name }) => Name !== "Services" && Name !== "Members")
    .filter(({ Problems }) => Problems.some(isClusterProblem));
  return { count: topics.length, isCritical: topics.some(hasCriticalStatus) };
}

const hasCriticalStatus = ({ Status }: { readonly Status: string }): boolean =>
  Status === "critical" || Status === "unreachable";
