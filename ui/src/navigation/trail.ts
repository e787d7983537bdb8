/** Where each page sits. The sidebar, the breadcrumbs and the tab's title follow from it. */
import type { Page } from "./routes.ts";
import { SECTIONS } from "./sections.ts";

/** A breadcrumb. The last one of a trail is the open page, and needs no target. */
export type Crumb = readonly [label: string, to?: Page | undefined];

/** Returns the breadcrumbs of a page, starting with its section. */
export function trailOf(page: Page): readonly Crumb[] {
  const { dc } = page;
  const section = (name: (typeof SECTIONS)[number]["label"]): Crumb => [
    name,
    SECTIONS.find(({ label }) => label === name)?.to(dc),
  ];
  const service = (name: string): Crumb => [name, { name: "service", dc, service: name }];

  switch (page.name) {
    case "overview":
      return [section("Overview")];

    case "services":
      return [section("Services")];
    case "service":
      return [section("Services"), service(page.service)];
    case "lookup":
    case "troubleshoot":
      return [section("Services"), service(page.service), ["Diagnose"]];
    case "queries":
      return [section("Services"), ["Prepared queries"]];
    case "query":
      return [section("Services"), ["Prepared queries", { name: "queries", dc }], ["Details"]];
    case "intentions":
      return [
        section("Services"),
        ...(page.service === "" ? [] : [service(page.service)]),
        ["Intentions"],
      ];
    case "config-entries":
      return [section("Services"), ["Config entries"]];
    case "config-entry":
      return [
        section("Services"),
        ["Config entries", { name: "config-entries", dc }],
        [page.entry === "" ? `New ${page.kind}` : `${page.kind}/${page.entry}`],
      ];

    case "nodes":
      return [section("Nodes")];
    case "node":
      return [section("Nodes"), [page.node]];

    case "kv":
      return [section("Key/Value"), ...keyCrumbs(dc, page.path)];
    case "create-key":
      return [section("Key/Value"), ...keyCrumbs(dc, page.folder), ["New key"]];

    case "changes":
      return [section("Changes")];

    case "access":
      return [section("Access")];
    case "access-record":
      return [
        section("Access"),
        [labelOf(page.kind), { name: "access", dc, section: page.kind }],
        [page.id === "" ? "New" : page.kind === "auth-methods" ? page.id : "Details"],
      ];

    case "cluster":
      return [section("Cluster")];
    case "datacenters":
      return [section("Cluster"), ["Datacenters"]];
    case "peerings":
      return [
        section("Cluster"),
        ["Peerings", { ...page, peer: "" }],
        ...(page.peer === "" ? [] : [[page.peer] as const]),
      ];

    case "preferences":
      return [["Preferences"]];
    case "missing":
      return [["Page not found"]];
  }
}

/** Returns the title of the browser tab, most specific part first. */
export function titleOf(page: Page): string {
  const labels = trailOf(page).map(([label]) => label);
  return [...labels.slice(-2).toReversed(), page.dc, "Rollcall"].join(" · ");
}

const labelOf = (segment: string): string =>
  segment.charAt(0).toUpperCase() + segment.slice(1).replaceAll("-", " ");

function keyCrumbs(dc: string, path: string): readonly Crumb[] {
  return Array.from(path.matchAll(/([^/]+)\/?/g), ({ 0: segment, 1: name = "", index }) => [
    name,
    { name: "kv", dc, path: path.slice(0, index + segment.length) },
  ]);
}
