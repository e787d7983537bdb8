/** The tabs of the Services section. */
import { hrefOf, page } from "../navigation/location.ts";
import type { Page } from "../navigation/routes.ts";
import { Tabs } from "./tabs.tsx";

export function ServicesTabs() {
  const { dc, name } = page.value;
  const pages: Readonly<Record<string, Page>> = {
    "All services": { name: "services", dc },
    "Prepared queries": { name: "queries", dc },
    Intentions: { name: "intentions", dc, service: "" },
    "Config entries": { name: "config-entries", dc },
  };
  const tabs = Object.entries(pages).map(([label, to]) => ({
    label,
    href: hrefOf(to),
    isCurrent: to.name === name,
  }));
  return <Tabs label="Service lists" tabs={tabs} />;
}
