/**
 * Why clients do not find an instance: the result of `/v1/health/service/:name?explain` in
 * sentences.
 */
import type { CheckServiceNode, ExplainedInstances } from "@rollcall/client";
import { agentSettings } from "../../agent-settings.ts";
import { instanceKey, instanceOf, type Instance } from "../../../../src/status/index.ts";
import { shellWord } from "../../components/command-line.ts";
import { NODE_MAINTENANCE } from "../maintenance.ts";
import { isDnsLabel, type Reason } from "../service-view.ts";

/** How a client asks: over HTTP, over HTTP with `?passing`, or over DNS. */
export const ASK_AS = { http: "HTTP", passing: "HTTP, passing only", dns: "DNS" } as const;
export type AskAs = keyof typeof ASK_AS;

export interface LookupRequest {
  readonly service: string;
  readonly as: AskAs;
  readonly tag: string;
  readonly near: string;
  readonly dc: string;
}

export interface Excluded {
  readonly instance: Instance;
  readonly reasons: readonly string[];
}
export interface LookupResult {
  readonly returned: readonly Instance[];
  readonly excluded: readonly Excluded[];
  /** A sentence if one DNS response can't hold all returned instances, or else "". */
  readonly truncation: string;
  /** Whether the agent's DNS token hides an instance that other clients may still get. */
  readonly isDnsDenied: boolean;
}

/** Returns the lookup that most clients of a service make: DNS, if it can answer for the name. */
export const usualLookup = (service: string): AskAs =>
  agentSettings.dnsPort > 0 && isDnsLabel(service) ? "dns" : "passing";

/**
 * Combines the explanation of a lookup with the details of the instances.
 *
 * @param all the instances without any restriction: the explanation has no address of those that it
 *   excludes
 * @param tag of the lookup, or ""
 */
export function lookupResult(
  explained: ExplainedInstances,
  all: readonly CheckServiceNode[],
  tag = "",
): LookupResult {
  const known = new Map(all.map(instanceOf).map((instance) => [instance.key, instance]));
  const exclusions = [...(explained.Excluded ?? []), ...unlistedWithoutTag(explained, all, tag)];
  const omitted = exclusions.flatMap(({ Node, ServiceID, Reasons }) => {
    const instance = known.get(instanceKey(Node, ServiceID));
    // Deregistered between both requests.
    if (instance === undefined) return [];
    const causes = (Reasons ?? []) as readonly Reason[];
    const has = (kind: Reason["Kind"]): boolean => causes.some(({ Kind }) => Kind === kind);
    return [{ instance, has, reasons: causes.map((reason) => sentence(reason, instance)) }];
  });
  // DNS shuffles its answers, so an instance that did not fit into this one still gets requests.
  const rotated = omitted.filter(({ has }) => has("truncation"));
  return {
    returned: [
      ...(explained.Instances ?? []).map(instanceOf),
      ...rotated.map(({ instance }) => instance),
    ],
    excluded: omitted.filter(({ has }) => !has("truncation")),
    truncation: rotated[0]?.reasons[0] ?? "",
    isDnsDenied: omitted.some(({ has }) => has("dns-token")),
  };
}

/** Consul's servers drop the instances without the tag, so the agent cannot list them. */
function unlistedWithoutTag(
  { Instances, Excluded }: ExplainedInstances,
  all: readonly CheckServiceNode[],
  Tag: string,
) {
  if (Tag === "") return [];
  const listed = new Set([
    ...(Instances ?? []).map(({ Node, Service }) => instanceKey(Node.Node, Service.ID)),
    ...(Excluded ?? []).map(({ Node, ServiceID }) => instanceKey(Node, ServiceID)),
  ]);
  return all
    .filter(({ Service }) => !Service.Tags?.some((one) => one.toLowerCase() === Tag.toLowerCase()))
    .filter(({ Node, Service }) => !listed.has(instanceKey(Node.Node, Service.ID)))
    .map(({ Node, Service }) => ({
      Node: Node.Node,
      ServiceID: Service.ID,
      Reasons: [{ Kind: "tag", Tag }],
    }));
}

function sentence(reason: Reason, { node, record: { Checks, Service } }: Instance): string {
  switch (reason.Kind) {
    case "check": {
      const name =
        Checks?.find(({ CheckID }) => CheckID === reason.CheckID)?.Name || reason.CheckID;
      const [output = ""] = reason.Output.trim().split("\n");
      return `Check "${name}" is ${reason.Status}${output === "" ? "." : `: ${output}`}`;
    }
    case "maintenance": {
      const isOwn = reason.CheckID !== NODE_MAINTENANCE;
      const subject = isOwn ? "Maintenance mode is on" : `Node ${node} is in maintenance`;
      return reason.Notes === "" ? `${subject}.` : `${subject}: ${reason.Notes}`;
    }
    case "tag": {
      const tags = Service.Tags ?? [];
      const own = tags.length === 0 ? "It has no tags." : `Its tags: ${tags.join(", ")}`;
      return `It does not have the ${reason.Tag} tag. ${own}`;
    }
    case "filter":
      return `It does not match the filter ${reason.Filter}`;
    case "node-meta":
      return `Its node does not have ${reason.Key}=${reason.Value} in its metadata.`;
    case "truncation":
      return `Each DNS response has a random selection of these instances (${reason.Limit}).`;
    case "dns-token":
      return `${reason.Error}.`;
  }
}

/** Returns a sentence for each critical check. */
export const criticalChecks = (instance: Instance): readonly string[] =>
  (instance.record.Checks ?? [])
    .filter(({ Status }) => Status === "critical")
    .map((check) => sentence({ ...check, Kind: "check" }, instance));

/** Returns the subject of the heading if other clients can get more than this lookup does. */
export function narrowSubject({ as }: LookupRequest, result: LookupResult): string | undefined {
  if (result.isDnsDenied) return "DNS lookups";
  const skipsWarning = result.excluded.some(({ instance }) => instance.status === "warning");
  return as === "passing" && skipsWarning ? "Passing-only lookups" : undefined;
}

export function lookupTitle(
  service: string,
  { returned, excluded }: LookupResult,
  subject = "Clients",
): string {
  const total = returned.length + excluded.length;
  if (returned.length === 0) return `${subject} get no instances of ${service}`;
  if (total === 1) return `${subject} get the only instance of ${service}`;
  const count = excluded.length === 0 ? `all ${total}` : `${returned.length} of ${total}`;
  return `${subject} get ${count} instances of ${service}`;
}

/** Returns which clients the heading is about: permissions decide what a client gets. */
export const lookupBasis = ({ as }: LookupRequest): string =>
  as === "dns"
    ? "This is the DNS answer from the agent serving this page, using its DNS token. Other agents may use different tokens."
    : "This is the answer for your token. Clients with more restricted tokens may see fewer instances.";

/** Returns a sentence if no instance has the requested tag: often a typing error. */
export function tagFinding(tag: string, { returned, excluded }: LookupResult): string {
  if (tag === "" || returned.length > 0) return "";
  const tags = new Set(excluded.flatMap(({ instance }) => instance.record.Service.Tags ?? []));
  if (tags.has(tag)) return "";
  if (tags.size === 0) return `No instance has the ${tag} tag or any other tag.`;
  return `No instance has the ${tag} tag. Available tags: ${[...tags].toSorted().join(", ")}.`;
}

/** Returns the result as text for a chat or a ticket. */
export function lookupText(
  request: LookupRequest,
  result: LookupResult,
  url: string,
  title = lookupTitle(request.service, result),
): string {
  const { as, tag, dc } = request;
  const lines = [
    `${title} in ${dc}, over ${ASK_AS[as]}${tag === "" ? "" : `, with the ${tag} tag`}`,
    ...result.returned.map(({ address, node }) => `  returned      ${address} on ${node}`),
    ...result.excluded.flatMap(({ instance: { address, node }, reasons }) => [
      `  not returned  ${address} on ${node}`,
      ...reasons.map((reason) => `                ${reason}`),
    ]),
    url,
  ];
  return lines.join("\n");
}

/** Returns the command line that sends the same request. */
export function lookupCommand(
  { service, as, tag, near, dc }: LookupRequest,
  origin: string,
): string {
  if (as === "dns") {
    const labels = [...(tag === "" ? [] : [tag]), service, "service", dc, agentSettings.dnsDomain];
    return `dig @127.0.0.1 -p ${agentSettings.dnsPort} ${shellWord(labels.join("."))} SRV`;
  }
  const query = new URLSearchParams({ dc });
  if (as === "passing") query.set("passing", "true");
  if (tag !== "") query.set("tag", tag);
  if (near !== "") query.set("near", near);
  const url = `${origin}/v1/health/service/${encodeURIComponent(service)}?${query.toString()}`;
  return `curl -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" ${shellWord(url)}`;
}
