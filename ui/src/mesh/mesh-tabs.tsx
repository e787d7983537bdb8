/** The tabs of the lists of the service mesh, and the filter of the open list. */
import type { ComponentChildren } from "preact";
import { datacenter } from "../api/connection.ts";
import { hrefOf, page } from "../app/location.ts";
import type { Page } from "../app/routes.ts";
import { TextFilter } from "../components/filters.tsx";
import "./mesh-tabs.css";

/**
 * Renders the tabs of the mesh's lists, and the filter.
 *
 * @param children controls after the filter
 */
export function MeshTabs({ children }: { readonly children?: ComponentChildren }) {
  const dc = datacenter.value;
  const tabs: Readonly<Record<string, Page>> = {
    "Config entries": { name: "config-entries", dc },
    Peerings: { name: "peerings", dc, peer: "" },
    Intentions: { name: "intentions", dc, service: "" },
  };
  return (
    <div class="tabs">
      {Object.entries(tabs).map(([label, to]) => (
        <a
          key={label}
          href={hrefOf(to)}
          aria-current={to.name === page.value.name ? "true" : undefined}
        >
          {label}
        </a>
      ))}
      <TextFilter label="Filter" />
      {children}
    </div>
  );
}
