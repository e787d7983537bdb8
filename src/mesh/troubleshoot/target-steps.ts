/**
 * The part of each step that concerns one target of the requests. A step without a finding has
 * nothing to check for it.
 */
import {
  enforceableIntentions,
  PEERING_STATE,
  requiresJwt,
  type CheckServiceNode,
  type DiscoveryTarget,
} from "../../model/index.ts";
import { intentionMatcher } from "../intentions/index.ts";
import { COMMANDS } from "./advised-commands.ts";
import {
  checkText,
  failed,
  failedUnlessHidden,
  partial,
  passed,
  targetName,
  unknown,
  type Finding,
  type Instances,
} from "./finding.ts";
import {
  excludingCheck,
  isCritical,
  isExcluded,
  readEndpoints,
  readSidecars,
  upstreamOf,
  type Branch,
} from "./request-path.ts";
import { describeProxies, REGISTER_ADVICE, type StepContext } from "./source-steps.ts";

export type TargetCheck = (context: StepContext, branch: Branch) => Promise<Finding | undefined>;

/** Names the service of a target, without its subset. */
const serviceName = ({ reads }: StepContext, target: DiscoveryTarget): string =>
  targetName({ ...target, ServiceSubset: "" }, reads.datacenter);

export const checkRegistration: TargetCheck = async (context, { target }) => {
  const { reads } = context;
  const name = serviceName(context, target);
  const instances = await reads.instances(target);
  if (instances.nodes.length > 0) return passed(`${name} is registered.`);
  const proxies = await reads.proxies(target);
  if (proxies.nodes.some(({ Service }) => Service.Kind === "connect-proxy")) {
    return passed(`${name} is registered.`);
  }
  if (await reads.destinationGateways(target)) {
    return passed(`${name} is a destination outside the catalog.`);
  }
  if (target.Peer === "") {
    return failedUnlessHidden([instances], `${name} is not registered.`, REGISTER_ADVICE);
  }
  const advice = `In the ${target.Peer} cluster, register it and add it to the \`exported-services\` config entry.`;
  return (
    (await findPeeringFault(context, target.Peer)) ??
    failedUnlessHidden(
      [instances],
      `${target.Peer} exports no instances of ${target.Service}.`,
      advice,
    )
  );
};

async function findPeeringFault(
  { reads }: StepContext,
  Name: string,
): Promise<Finding | undefined> {
  const { Peering } = (await reads.call("Peering.Read", { Name })).value;
  if (Peering === undefined) {
    return failed(
      `There is no peering with ${Name}.`,
      `${COMMANDS.listPeers()} lists the peer names.`,
    );
  }
  const [state] =
    Object.entries(PEERING_STATE).find(([, number]) => number === Peering.State) ?? [];
  if (state === "active") return undefined;
  const advice = `Check ${COMMANDS.readPeer(Name)} and the leader's log in both clusters.`;
  return failed(
    `The peering with ${Name} is not active: it is ${state ?? "in an unknown state"}.`,
    advice,
  );
}

export const checkProxies: TargetCheck = async (context, { target }) => {
  const { reads } = context;
  const name = serviceName(context, target);
  if (target.Peer !== "") {
    return unknown(`Only ${target.Peer} can see the sidecars for ${target.Service}.`);
  }
  if (target.External) return passed(`${name} has an external SNI and does not need a sidecar.`);
  const registered = await reads.proxies(target);
  const proxies =
    registered.nodes.length > 0
      ? registered
      : ((await reads.destinationGateways(target)) ?? registered);
  if (proxies.nodes.length === 0) {
    const advice =
      "Add `connect { sidecar_service {} }` to its definition, or add it to a terminating gateway.";
    return failedUnlessHidden([proxies], `${name} has no sidecar.`, advice);
  }
  return proxies.nodes.some(({ Service }) => Service.Connect.Native)
    ? passed(`${name} is mesh-native and does not need a sidecar.`)
    : describeProxies(name, proxies);
};

export const checkTrust: TargetCheck = async (context, { target: { Peer: Name } }) => {
  if (Name === "") return undefined;
  const { Bundle } = (await context.reads.call("Peering.TrustBundleRead", { Name })).value;
  return Bundle?.RootPEMs.length
    ? passed(`${Name} has sent its root certificates.`)
    : failed(
        `${Name} has not sent any root certificates.`,
        `Enable the mesh on the servers in ${Name}.`,
      );
};

/**
 * Checks whether intentions allow the source to reach a target. The proxy of the target decides, so
 * an intention for a name that redirects to the target has no effect.
 */
export const checkIntention: TargetCheck = async (context, { target }) => {
  const { reads, source, destination } = context;
  if (target.Peer !== "") {
    const advice = `In that cluster, ${target.Service} needs a source with \`Name = "${source}"\` and this cluster's \`Peer\` name.`;
    return unknown(
      `Access depends on the intentions in ${target.Peer}, which only that cluster can see.`,
      advice,
    );
  }
  if (target.External) {
    return unknown(`${target.Service} is outside the mesh and handles its own authorization.`);
  }
  const finding = await decide(context, target.Service);
  if (finding.Status === "failed" || target.Service === destination) return finding;
  const sidecars = await readSidecars(reads, source);
  // A transparent proxy gets only the upstreams that intentions allow by their own name.
  const isDialed = sidecars.some(
    (one) => one.Proxy.Mode === "transparent" && !upstreamOf(one, context),
  );
  const ofName = isDialed ? await decide(context, destination) : finding;
  return ofName.Status === "failed" ? ofName : finding;
};

async function decide(
  { reads, source, isAllowedByDefault }: StepContext,
  service: string,
): Promise<Finding> {
  const { value } = await reads.call("Intention.Match", { By: "destination", Names: [service] });
  const matches = intentionMatcher(value.Matches[0] ?? [], "source", [source])(source);
  const [deciding] = enforceableIntentions(matches);
  const allow = `To allow it, run ${COMMANDS.allow(source, service)}, or edit the \`service-intentions\` config entry for ${service}.`;

  if (deciding === undefined) {
    const { Allowed } = await reads.call("Intention.Check", {
      Source: source,
      Destination: service,
    });
    const text = `No intention applies to ${source} => ${service}, and the default policy`;
    if (Allowed && !isAllowedByDefault) {
      return partial(
        `${text} denies it in this agent's Envoy proxies, but not on the servers.`,
        allow,
      );
    }
    if (Allowed !== isAllowedByDefault) {
      return unknown(`${text} differs between this agent and the servers.`, allow);
    }
    return Allowed ? passed(`${text} allows it.`) : failed(`${text} denies it.`, allow);
  }

  const subject = `The ${deciding.SourceName} => ${deciding.DestinationName} intention`;
  const permissions = deciding.Permissions ?? [];
  const entry = COMMANDS.readIntentions(deciding.DestinationName);
  if (permissions.length > 0) {
    return isAllowedByDefault || permissions.some(({ Action }) => Action === "allow")
      ? partial(
          `${subject} is evaluated per request.`,
          `Compare the request with the permissions in ${entry}. The built-in proxy denies all such requests.`,
        )
      : failed(
          `${subject} has no permission that allows a request.`,
          `Add one to the entry in ${entry}.`,
        );
  }

  if (deciding.Action !== "allow") return failed(`${subject} denies it.`, allow);
  return requiresJwt(deciding)
    ? partial(`${subject} allows only requests with a valid JWT.`, `${entry} lists the providers.`)
    : passed(`${subject} allows it.`);
}

/** Checks the mesh gateways on the way to another datacenter or to a peer. */
export const checkGateways: TargetCheck = async (context, { target }) => {
  const { reads } = context;
  const {
    Peer,
    Datacenter,
    MeshGateway: { Mode },
  } = target;
  const name = targetName(target, reads.datacenter);
  const isRemote = Peer !== "" || Datacenter !== reads.datacenter;
  const places = new Map<string, Instances>();
  if (isRemote && Mode === "local") {
    places.set(reads.datacenter, await reads.meshGateways(reads.datacenter));
  }
  if (Peer !== "") places.set(`peer ${Peer}`, await reads.proxies(target));
  else if (isRemote && ["local", "remote"].includes(Mode)) {
    places.set(Datacenter, await reads.meshGateways(Datacenter));
  }
  for (const [place, gateways] of places) {
    if (gateways.nodes.some(({ Checks }) => !Checks?.some(isCritical))) continue;
    const advice = `Start one there with ${COMMANDS.startMeshGateway()}.`;
    return failedUnlessHidden(
      [gateways],
      `Requests to ${name} need a mesh gateway in ${place}, but none is healthy.`,
      advice,
    );
  }
  if (places.size > 0) {
    return passed(
      `Requests go to ${name} through the mesh gateways in ${[...places.keys()].join(" and ")}.`,
    );
  }
  return name === context.destination ? undefined : passed(`Requests go to ${name}.`);
};

export const checkInstances: TargetCheck = async (context, { target, replaced }) => {
  const { reads } = context;
  const name = targetName(target, reads.datacenter);
  const { Filter } = target.Subset;
  const fault = target.Peer === "" ? undefined : await findPeeringFault(context, target.Peer);
  if (fault !== undefined) {
    return unknown(`${fault.Text} The health of ${name} may be outdated.`, fault.Advice);
  }

  const instances = await reads.instances(target, Filter);
  const proxies = target.External ? instances : await readEndpoints(reads, target);
  // The health of a sidecar need not include that of its service, and the health of a gateway never
  // does.
  const isBehindGateway =
    target.Peer !== "" || proxies.nodes.every(({ Service }) => Service.Kind !== "connect-proxy");
  const { nodes } = await reads.instances(target);
  const byId = new Map(nodes.map((one) => [`${one.Node.Node}/${one.Service.ID}`, one]));
  const pairs = (isBehindGateway ? instances : proxies).nodes.map(
    (one): readonly CheckServiceNode[] => {
      const service = byId.get(`${one.Node.Node}/${one.Service.Proxy.DestinationServiceID}`);
      return service === undefined ? [one] : [service, one];
    },
  );

  const lists = [instances, proxies];
  if (Filter !== "" && (pairs.length === 0 || proxies.nodes.length === 0)) {
    const advice = `Fix the subset in the \`service-resolver\` config entry, or register a matching instance. Its sidecar must match too.`;
    return failedUnlessHidden(
      lists,
      `No instance matches the filter for ${name}: ${Filter}`,
      advice,
    );
  }
  if (pairs.length === 0) {
    return instances.missing === ""
      ? unknown(`The catalog has no health checks for ${name}.`)
      : failedUnlessHidden(lists, `${name} has no instances.`, "");
  }
  if (proxies.nodes.length === 0) {
    return failedUnlessHidden(lists, `${name} has no instance with a sidecar.`, "");
  }

  const healthy = pairs.filter((pair) => !pair.some((one) => isExcluded(one, target)));
  if (healthy.length === 0 || proxies.nodes.every((one) => isExcluded(one, target))) {
    const all = healthy.length === 0 ? pairs.flat() : proxies.nodes;
    const check = all.map((one) => excludingCheck(one, target)).find(Boolean);
    const reason = check === undefined ? "Their weight is 0." : checkText(check);
    const advice =
      "Fix the cause or end maintenance. Proxies use an instance again once its checks pass.";
    return failedUnlessHidden(lists, `${name} has no healthy instance. ${reason}`, advice);
  }

  const count = `${healthy.length} of ${pairs.length} instances of ${name} ${healthy.length === 1 ? "is" : "are"} healthy.`;
  if (replaced === undefined) return passed(count);
  return passed(`Failover for ${targetName(replaced, reads.datacenter)} is active: ${count}`);
};
