/**
 * The pages and their paths, relative to `ui_content_path`. Paths of Consul's UI lead to the page
 * with the same content. A page that does not exist leads to `missing`.
 */

const ACCESS_KINDS = ["tokens", "policies", "roles", "auth-methods"] as const;
export type AccessKind = (typeof ACCESS_KINDS)[number];

export interface InstanceKey {
  readonly node: string;
  readonly id: string;
}
/** A service's page shows its summary if it has no tab. */
export type ServiceTab = "instances" | "changes" | "usage" | "mesh";
export type Page =
  | Readonly<{ name: "overview"; dc: string }>
  | Readonly<{ name: "services"; dc: string }>
  | Readonly<{
      name: "service";
      dc: string;
      service: string;
      instance?: InstanceKey;
      tab?: ServiceTab;
    }>
  | Readonly<{ name: "lookup"; dc: string; service: string }>
  /** `service` is the source; the query string has the destination. */
  | Readonly<{ name: "troubleshoot"; dc: string; service: string }>
  | Readonly<{ name: "queries"; dc: string }>
  | Readonly<{ name: "query"; dc: string; id: string }>
  | Readonly<{ name: "nodes"; dc: string }>
  | Readonly<{ name: "node"; dc: string; node: string }>
  /** `path` is a folder if it is empty or ends with a slash. */
  | Readonly<{ name: "kv"; dc: string; path: string }>
  | Readonly<{ name: "create-key"; dc: string; folder: string }>
  | Readonly<{ name: "changes"; dc: string }>
  /** The intentions of one service, or all intentions if `service` is empty. */
  | Readonly<{ name: "intentions"; dc: string; service: string }>
  | Readonly<{ name: "access"; dc: string; section: AccessKind | "check" }>
  /** `id` is empty for a new record. */
  | Readonly<{ name: "access-record"; dc: string; kind: AccessKind; id: string }>
  | Readonly<{ name: "config-entries"; dc: string }>
  /** `entry` is empty for a new entry. */
  | Readonly<{ name: "config-entry"; dc: string; kind: string; entry: string }>
  /** The peering with `peer`, or all peerings if that is empty. */
  | Readonly<{ name: "peerings"; dc: string; peer: string }>
  | Readonly<{ name: "cluster"; dc: string }>
  | Readonly<{ name: "datacenters"; dc: string }>
  | Readonly<{ name: "preferences"; dc: string }>
  | Readonly<{ name: "missing"; dc: string; path: string }>;

/** The tab for each path, including those of Consul's UI and of earlier releases. */
const SERVICE_TABS = new Map<string, ServiceTab>([
  ["instances", "instances"],
  ["tags", "instances"],
  ["changes", "changes"],
  ["timeline", "changes"],
  ["usage", "usage"],
  ["mesh", "mesh"],
  ["topology", "mesh"],
  ["upstreams", "mesh"],
  ["services", "mesh"],
  ["routing", "mesh"],
]);

/** @param path without the content path and the query string; percent-encoded */
export function pageOf(path: string, localDc: string): Page {
  // Consul Enterprise begins paths with a partition and a namespace.
  const segments = path
    .replace(/^(?:[_~][^/]*\/)+/, "")
    .split("/")
    .map(decodeSegment);
  const [dc = "", section = "", name = "", tab = "", ...rest] = segments;
  if (dc === "") return { name: "overview", dc: localDc };
  if (/^settings?$/.test(dc) && section === "") return { name: "preferences", dc: localDc };
  if (section === "" || (section === "overview" && name === "")) return { name: "overview", dc };
  if (section === "services" && name === "") return { name: "services", dc };
  if (section === "services") {
    if (tab === "diagnose") {
      return { name: rest[0] === "connection" ? "troubleshoot" : "lookup", dc, service: name };
    }
    if (tab === "lookup" || tab === "troubleshoot") return { name: tab, dc, service: name };
    if (tab === "intentions") return { name: "intentions", dc, service: name };
    if (tab === "instances" && rest.length >= 2) {
      const [node = "", id = ""] = rest;
      return { name: "service", dc, service: name, instance: { node, id } };
    }
    if (tab === "") return { name: "service", dc, service: name };
    const known = SERVICE_TABS.get(tab);
    if (known !== undefined) return { name: "service", dc, service: name, tab: known };
    // Older versions of Consul's UI have no `instances` in the path of an instance.
    if (rest[0]) {
      return { name: "service", dc, service: name, instance: { node: tab, id: rest[0] } };
    }
  }
  if (section === "queries") {
    return name === "" ? { name: "queries", dc } : { name: "query", dc, id: name };
  }
  if (section === "nodes") {
    return name === "" ? { name: "nodes", dc } : { name: "node", dc, node: name };
  }
  if (section === "kv") return keyPage(dc, segments.slice(2).join("/"));
  if (section === "acls") return accessPage(dc, name, tab, path);
  if (section === "intentions") return { name: "intentions", dc, service: "" };
  if (section === "changes") return { name: "changes", dc };
  if (section === "config") {
    if (name === "") return { name: "config-entries", dc };
    return { name: "config-entry", dc, kind: name, entry: tab };
  }
  if (section === "routing-config") {
    return pageOf(`${pathOf({ name: "service", dc, service: name })}/routing`, localDc);
  }
  if (section === "peers") return { name: "peerings", dc, peer: name };
  if (section === "datacenters" || (section === "cluster" && name === "datacenters")) {
    return { name: "datacenters", dc };
  }
  // Consul's UI lists the servers at `overview/server-status`.
  if (["cluster", "status", "overview"].includes(section)) return { name: "cluster", dc };
  if (section === "preferences") return { name: "preferences", dc };
  return { name: "missing", dc, path };
}

function accessPage(dc: string, section: string, id: string, path: string): Page {
  if (section === "" || section === "check") {
    return { name: "access", dc, section: section === "" ? "tokens" : "check" };
  }
  const kind = ACCESS_KINDS.find((each) => each === section);
  if (kind === undefined) return { name: "missing", dc, path };
  if (id === "") return { name: "access", dc, section: kind };
  return { name: "access-record", dc, kind, id: /\/create\/?$/.test(path) ? "" : id };
}

/**
 * Returns the page for a path below the KV store. Its last segment says what to do: `app/edit/edit`
 * edits the key `app/edit`.
 */
function keyPage(dc: string, path: string): Page {
  if (path === "create" || path.endsWith("/create")) {
    return { name: "create-key", dc, folder: path.slice(0, -"create".length) };
  }
  return { name: "kv", dc, path: path.replace(/\/edit$/, "") };
}

export function pathOf(page: Page): string {
  const dc = encodeURIComponent(page.dc);
  switch (page.name) {
    case "services":
      return `${dc}/services`;
    case "service": {
      const path = `${dc}/services/${encodeURIComponent(page.service)}`;
      const { instance, tab } = page;
      if (tab !== undefined) return `${path}/${tab}`;
      if (instance === undefined) return path;
      return `${path}/instances/${encodeURIComponent(instance.node)}/${encodeURIComponent(instance.id)}`;
    }
    case "lookup":
      return `${dc}/services/${encodeURIComponent(page.service)}/diagnose`;
    case "troubleshoot":
      return `${dc}/services/${encodeURIComponent(page.service)}/diagnose/connection`;
    case "queries":
      return `${dc}/queries`;
    case "query":
      return `${dc}/queries/${encodeURIComponent(page.id)}`;
    case "nodes":
      return `${dc}/nodes`;
    case "node":
      return `${dc}/nodes/${encodeURIComponent(page.node)}`;
    case "kv": {
      const isFolder = page.path === "" || page.path.endsWith("/");
      return `${dc}/kv/${encodeKey(page.path)}${isFolder ? "" : "/edit"}`;
    }
    case "create-key":
      return `${dc}/kv/${encodeKey(page.folder)}create`;
    case "access":
      return `${dc}/acls/${page.section}`;
    case "access-record":
      // An auth method can have this name.
      if (page.id === "create") return `${dc}/acls/${page.kind}/create/auth-method`;
      return `${dc}/acls/${page.kind}/${encodeURIComponent(page.id || "create")}`;
    case "overview":
    case "changes":
    case "cluster":
    case "preferences":
      return `${dc}/${page.name}`;
    case "intentions":
      return page.service === ""
        ? `${dc}/intentions`
        : `${dc}/services/${encodeURIComponent(page.service)}/intentions`;
    case "config-entries":
      return `${dc}/config`;
    case "config-entry":
      return `${dc}/config/${encodeURIComponent(page.kind)}/${encodeURIComponent(page.entry)}`;
    case "peerings":
      return page.peer === "" ? `${dc}/peers` : `${dc}/peers/${encodeURIComponent(page.peer)}`;
    case "datacenters":
      return `${dc}/cluster/datacenters`;
    case "missing":
      return page.path;
  }
}

/** Returns the same page in another datacenter. */
export const inDatacenter = (page: Page, dc: string): Page => ({ ...page, dc });

const encodeKey = (key: string): string => key.split("/").map(encodeURIComponent).join("/");

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}
