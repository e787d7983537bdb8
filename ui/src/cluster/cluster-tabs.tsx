/** The tabs of the Cluster section. */
import { hrefOf, page } from "../navigation/location.ts";
import type { Page } from "../navigation/routes.ts";
import { Tabs } from "../components/tabs.tsx";

export function ClusterTabs() {
  const { name, dc } = page.value;
  const tab = (label: string, to: Page) => ({
    label,
    href: hrefOf(to),
    isCurrent: to.name === name,
  });

  return (
    <Tabs
      label="Cluster"
      tabs={[
        tab("Summary", { name: "cluster", dc }),
        tab("Datacenters", { name: "datacenters", dc }),
        tab("Peerings", { name: "peerings", dc, peer: "" }),
      ]}
    />
  );
}
