/** The tabs of the lists of the service mesh, and the filter of the open list. */
import type { ComponentChildren } from "preact";
import { datacenter } from "../connection.ts";
import { hrefOf, page, queryValue, setQueryValue } from "../location.ts";
import type { Page } from "../routes.ts";
import "./mesh-tabs.css";

/** Returns whether the filter of the open list matches the text. */
export const matchesFilter = (text: string): boolean =>
  text.toLowerCase().includes(queryValue("filter").trim().toLowerCase());

/** @param children controls after the filter */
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
      <input
        type="search"
        data-key="f"
        placeholder="Filter"
        aria-label="Filter"
        value={queryValue("filter")}
        onInput={(event) => setQueryValue("filter", event.currentTarget.value)}
      />
      {children}
    </div>
  );
}
