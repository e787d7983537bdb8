/** The settings that the agent fills into the start page (src/http/web-ui.ts). */
export interface AgentSettings {
  readonly version: string;
  /** The release of Consul that the agent reports. */
  readonly consulVersion: string;
  /** Datacenter and node of the agent that serves this page. */
  readonly datacenter: string;
  readonly node: string;
  readonly primaryDatacenter: string;
  readonly hasAcls: boolean;
  /** Path before `/v1`; not empty behind a reverse proxy. */
  readonly apiPath: string;
  /** The agent's DNS domain, without the dot at the end. */
  readonly dnsDomain: string;
  readonly dnsPort: number;
  /** URL of a service's dashboard, with placeholders; "" if there is none. */
  readonly dashboardUrl: string;
  /** Whether the agent forwards queries to Prometheus. */
  readonly hasMetrics: boolean;
}

const DEFAULTS: AgentSettings = {
  version: "",
  consulVersion: "",
  datacenter: "dc1",
  node: "",
  primaryDatacenter: "dc1",
  hasAcls: false,
  apiPath: "",
  dnsDomain: "consul",
  dnsPort: 8600,
  dashboardUrl: "",
  hasMetrics: false,
};

export const agentSettings: AgentSettings = { ...DEFAULTS, ...readSettings() };

function readSettings(): Partial<AgentSettings> {
  if (typeof document === "undefined") return {};
  const element = document.querySelector<HTMLMetaElement>('meta[name="rollcall"]');
  return JSON.parse(element?.content || "{}") as Partial<AgentSettings>;
}

/**
 * Returns the URL of a service's dashboard, or "" if none is configured. Accepts only web
 * addresses.
 */
export function dashboardUrlOf(template: string, service: string, datacenter: string): string {
  const values: Readonly<Record<string, string>> = {
    "Service.Name": service,
    Datacenter: datacenter,
  };
  const url = template.replace(/\{\{\s*([\w.]+)\s*\}\}/g, (_, name: string) =>
    encodeURIComponent(values[name] ?? ""),
  );
  return /^https?:\/\//i.test(url) ? url : "";
}
