/**
 * The part of each step that concerns all requests of the source, whichever target receives them.
 */
import { X509Certificate } from "node:crypto";
import { formatTime, timeAt } from "../../encoding/go/index.ts";
import {
  foldCase,
  type ApiGateway,
  type BoundApiGateway,
  type ConfigEntry,
} from "../../model/index.ts";
import { parseValidity } from "../../tls/index.ts";
import { apiListenersOf, servicesOf } from "../api-gateway/index.ts";
import { isService } from "../proxy-config/index.ts";
import { COMMANDS } from "./advised-commands.ts";
import {
  checkText,
  failed,
  failedUnlessHidden,
  partial,
  passed,
  unknown,
  type Finding,
  type Instances,
} from "./finding.ts";
import type { MeshReads } from "./mesh-reads.ts";
import {
  isCritical,
  ownChecks,
  readSenders,
  readSidecars,
  upstreamOf,
  type Question,
} from "./request-path.ts";

export interface StepContext extends Question {
  readonly reads: MeshReads;
  readonly nowMs: number;
  /** The default policy of this agent for connections without an intention. */
  readonly isAllowedByDefault: boolean;
  /**
   * The gossip tags of the live members that the caller may read, by name. Undefined if the source
   * is in another datacenter.
   */
  readonly memberTags: ReadonlyMap<string, Readonly<Record<string, string>>> | undefined;
}

export const REGISTER_ADVICE = `Check the name with ${COMMANDS.listServices()}. If it is correct, check the log of the agent that should register the service.`;

export async function checkSourceRegistration({ reads, source }: StepContext): Promise<Finding> {
  const instances = await reads.instances({ Service: source });
  const kind = instances.nodes[0]?.Service.Kind ?? "";
  if (["connect-proxy", "mesh-gateway", "terminating-gateway"].includes(kind)) {
    const text = `${source} is a ${kind}, which only forwards requests from other services.`;
    return failed(text, "Specify the service that sends the requests.");
  }
  const count = instances.nodes.length || (await readSenders(reads, source)).nodes.length;
  return count > 0
    ? passed(`${source} is registered.`)
    : failedUnlessHidden(
        [instances],
        `${source} is not registered in ${reads.datacenter}.`,
        REGISTER_ADVICE,
      );
}

export async function checkSourceProxies({ reads, source }: StepContext): Promise<Finding> {
  const senders = await readSenders(reads, source);
  const { nodes } = senders;
  if (nodes.length === 0) {
    const advice =
      "Add `connect { sidecar_service {} }` to its definition. Without a sidecar, its requests bypass the mesh and its intentions.";
    return failedUnlessHidden([senders], `${source} has no sidecar.`, advice);
  }
  if (nodes.every(({ Service }) => Service.Connect.Native)) {
    return passed(`${source} is mesh-native and does not need a sidecar.`);
  }
  const stopped = nodes.filter((one) => ownChecks(one).some(isCritical));
  const finding = describeProxies(source, senders);
  // No other proxy takes the requests of an instance whose sidecar has stopped.
  return stopped.length > 0 && finding.Status === "passed"
    ? {
        ...describeProxies(source, { nodes: stopped, missing: "" }, nodes.length),
        Status: "partial",
      }
    : finding;
}

/**
 * Tells whether one of the proxies runs.
 *
 * @param total the number of all proxies of the service
 */
export function describeProxies(
  name: string,
  proxies: Instances,
  total = proxies.nodes.length,
): Finding {
  const { nodes } = proxies;
  const [first] = nodes;
  const isSidecar = first?.Service.Kind === "connect-proxy";
  const subject = (count: number): string =>
    `${count} of ${total} ${isSidecar ? "sidecars" : "gateways"} for ${name}`;
  const running = nodes.filter((one) => !ownChecks(one).some(isCritical));
  const check = first && ownChecks(first).find(isCritical);
  if (running.length === 0 && first && check) {
    const start = isSidecar ? `, for example with ${COMMANDS.startSidecar(first.Service.ID)}` : "";
    const text = `${subject(nodes.length)} ${nodes.length === 1 ? "is" : "are"} down. ${checkText(check)}`;
    return failedUnlessHidden(
      [proxies],
      text,
      `Start the proxy on ${first.Node.Node}${start}. If it is already running, check its log.`,
    );
  }
  const checked = running.filter((one) => ownChecks(one).length > 0).length;
  return checked > 0
    ? passed(`${subject(checked)} ${checked === 1 ? "is" : "are"} running.`)
    : unknown(
        `No health check shows whether a proxy for ${name} is running.`,
        "The proxy needs a TCP check on its port and a live agent to run it.",
      );
}

export async function checkAuthority({ reads, nowMs, destination }: StepContext): Promise<Finding> {
  const { datacenter } = reads;
  const active = await reads.activeRoot();
  if (active === undefined) {
    const advice =
      "Set `connect { enabled = true }` on all servers. If it is already set, check the leader's log.";
    return failed(
      `${datacenter} has no certificate authority, so proxies cannot get certificates.`,
      advice,
    );
  }
  const root = new X509Certificate(active.RootCert);
  // The signing certificate is the last intermediate whose key differs from the root's. One with
  // the root's key is a cross-signed certificate, whose expiry does not matter.
  const signing = (active.IntermediateCerts ?? [])
    .map((pem) => new X509Certificate(pem))
    .findLast(({ publicKey }) => !publicKey.equals(root.publicKey));
  const endMs = Math.min(...[root, signing ?? root].map(({ validTo }) => parseValidity(validTo)));
  const day = formatTime(timeAt(endMs)).slice(0, 10);
  if (endMs <= nowMs) {
    const advice = `Check the leader's log to see why it was not renewed. ${COMMANDS.readAuthority()} shows the CA configuration; setting a new key there rotates the root.`;
    return failed(`The certificate authority in ${datacenter} expired on ${day}.`, advice);
  }
  return passed(
    `The certificate authority in ${datacenter} is valid until ${day}.`,
    `Only the proxy itself has its certificate. For Envoy, run ${COMMANDS.examineProxy(destination)} to inspect it.`,
  );
}

export async function checkSourceRoute(context: StepContext): Promise<Finding> {
  const { reads, source, destination, peer } = context;
  const senders = await readSenders(reads, source);
  const kind = senders.nodes[0]?.Service.Kind;
  if (kind === undefined) return failedUnlessHidden([senders], `${source} has no sidecar.`, "");
  if (kind.endsWith("-gateway") && peer !== "") {
    const advice = `Write a \`service-resolver\` that redirects a local name to ${destination} at ${peer}, then use that name.`;
    return failed("A gateway can only route to local names.", advice);
  }
  if (kind === "ingress-gateway") return checkIngress(context);
  if (kind === "api-gateway") return checkApiGateway(context);

  const sidecars = await readSidecars(reads, source);
  if (sidecars.length === 0) return passed(`${source} discovers its own upstreams.`);
  const lacking = sidecars.filter(
    (one) => one.Proxy.Mode !== "transparent" && !upstreamOf(one, context),
  );
  if (lacking.length === 0) {
    const upstream = sidecars.map((one) => upstreamOf(one, context)).find(Boolean);
    if (upstream === undefined) {
      return passed(
        `The transparent proxy for ${source} forwards requests sent to the virtual IP of ${destination}.`,
      );
    }
    const address =
      upstream.LocalBindSocketPath ||
      `${upstream.LocalBindAddress || "127.0.0.1"}:${upstream.LocalBindPort}`;
    return passed(
      `${source} must send its requests to ${address}, its sidecar's upstream for ${destination}.`,
    );
  }

  const ofPeer = peer === "" ? "" : `, \`destination_peer = "${peer}"\``;
  const advice = `Add an upstream with \`destination_name = "${destination}"\`${ofPeer} and a \`local_bind_port\` to the ${source} sidecar.`;
  if (lacking.some(({ Proxy }) => Proxy.Upstreams?.some((one) => !isService(one)))) {
    return unknown(
      `${source} has no upstream for ${destination}, but one of its prepared queries may lead there.`,
      advice,
    );
  }
  return lacking.length < sidecars.length
    ? partial(
        `${lacking.length} of ${sidecars.length} sidecars for ${source} ${lacking.length === 1 ? "has" : "have"} no upstream for ${destination}.`,
        advice,
      )
    : failedUnlessHidden(
        [senders],
        `${source} has no upstream for ${destination}, and its proxy is not transparent.`,
        advice,
      );
}

async function checkIngress({ reads, source, destination }: StepContext): Promise<Finding> {
  const { value } = await reads.call("Catalog.GatewayServices", { ServiceName: source });
  const found = value.Services?.find(
    ({ Service }) => foldCase(Service.Name) === foldCase(destination),
  );
  if (found !== undefined) {
    return passed(`${source} forwards port ${found.Port} to ${destination}.`);
  }
  // `Catalog.GatewayServices` omits the services that the token may not read, so the destination
  // may only be hidden. This read throws in that case, and the step reports the missing permission
  // instead of a missing listener.
  await reads.entry("service-defaults", destination);
  const advice = `Add it to a listener with a matching protocol in the \`ingress-gateway\` config entry for ${source}.`;
  return failed(`No listener on ${source} includes ${destination}.`, advice);
}

async function checkApiGateway({ reads, source, destination }: StepContext): Promise<Finding> {
  const gateway = (await reads.entry("api-gateway", source)) as ApiGateway | undefined;
  const bound = (await reads.entry("bound-api-gateway", source)) as BoundApiGateway | undefined;
  if (gateway === undefined || bound === undefined) {
    return failed(
      `${source} has no listeners.`,
      `Write an \`api-gateway\` config entry named ${source}.`,
    );
  }
  const references = [
    ...(bound.Listeners ?? []).flatMap(({ Routes }) => Routes ?? []),
    ...(gateway.Listeners ?? []).flatMap(({ TLS }) => TLS.Certificates ?? []),
  ];
  const entries = new Map<string, ConfigEntry | undefined>();
  for (const { Kind, Name } of references) {
    entries.set(`${Kind}/${Name}`, await reads.entry(Kind, Name));
  }
  const found = apiListenersOf(gateway, bound, ({ Kind, Name }) =>
    entries.get(`${Kind}/${Name}`),
  ).find(({ routes }) =>
    routes.flatMap(servicesOf).some(({ Name }) => foldCase(Name) === foldCase(destination)),
  );
  if (found !== undefined) {
    return passed(`${source} has a route from port ${found.Port} to ${destination}.`);
  }
  const advice =
    "Write an `http-route` or a `tcp-route`. If one exists, check its `Status` and the gateway's to see why it is not used.";
  return failed(`No listener on ${source} has a route to ${destination}.`, advice);
}
