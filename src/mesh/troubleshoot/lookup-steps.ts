/**
 * The steps for a source that looks up its destination and connects to it directly. Certificates,
 * intentions and routes play no part in that.
 */
import { reasonOf } from "../../errors/index.ts";
import {
  parseQueryName,
  type CheckServiceNode,
  type QueryName,
  type TroubleshootingStepName,
} from "../../model/index.ts";
import { failOpen, type FailOpenRead } from "../../rpc/index.ts";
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
import { checkNodesBetween } from "./node-steps.ts";
import { isCritical, readSenders } from "./request-path.ts";
import { checkSourceRegistration, REGISTER_ADVICE, type StepContext } from "./source-steps.ts";

const REPAIR_ADVICE =
  "Fix the cause or end maintenance. Lookups return an instance again once its checks pass.";

export interface LookupSteps {
  /** Whether it is certain that the requests bypass the mesh. */
  readonly isOutsideMesh: boolean;
  readonly steps: readonly (readonly [TroubleshootingStepName, readonly Finding[]])[];
}

/** The result of looking up the destination. */
interface Lookup {
  readonly registration: Finding;
  readonly health: Finding;
  /** The instances that receive requests, or undefined if they are outside of the datacenter. */
  readonly receivers: Instances | undefined;
}

/**
 * Examines the lookup of a prepared query, or of a service if neither end has a visible proxy.
 * Returns undefined in all other cases, which are questions about the mesh.
 *
 * @throws {UnreadableError} if the token may not read one of the services
 */
export async function examineLookup(context: StepContext): Promise<LookupSteps | undefined> {
  const { reads, source, destination, peer } = context;
  const query = peer === "" ? parseQueryName(destination) : undefined;
  const senders = await reads.instances({ Service: source });
  const proxies = [await readSenders(reads, source)];
  if (query === undefined) {
    const imported = { Service: destination, Peer: peer };
    proxies.push(await (peer === "" ? readSenders(reads, destination) : reads.proxies(imported)));
    if (senders.nodes.length === 0 || proxies.some(({ nodes }) => nodes.length > 0)) {
      return undefined;
    }
  }

  const sidecar = describeBypass(context, proxies);
  const lookup = await (query ? lookUpQuery(context, query) : lookUpService(context));
  const ends = lookup.receivers && ([senders, lookup.receivers] as const);
  return {
    isOutsideMesh: sidecar.Status === "passed" && senders.nodes.length > 0,
    steps: [
      ["registration", [await checkSourceRegistration(context), lookup.registration]],
      ["sidecar", [sidecar]],
      ["instances", [lookup.health]],
      ["nodes", [checkNodesBetween(context, destination, ends)]],
    ],
  };
}

function describeBypass(
  { source, destination }: StepContext,
  proxies: readonly Instances[],
): Finding {
  if (proxies.some(({ nodes }) => nodes.length > 0)) {
    return unknown(
      `${source} is in the mesh, but for a prepared query, only the lookup is checked.`,
      "To check sidecars and intentions, use the query's service as the destination.",
    );
  }

  const text = `${source} connects to ${destination} directly, so intentions do not apply.`;
  const hidden = proxies.find(({ missing }) => missing !== "");
  return hidden === undefined
    ? passed(`Not needed: ${text}`)
    : unknown(`Based on what the token can read: ${text}`, `Use a token with ${hidden.missing}.`);
}

async function lookUpService(context: StepContext): Promise<Lookup> {
  const { reads, destination, peer } = context;
  const all = await reads.instances({ Service: destination, Peer: peer });
  const healthy = all.nodes.filter(({ Checks }) => !Checks?.some(isCritical));
  const registration = passed(`${destination} is registered.`);
  const receivers = (nodes: readonly CheckServiceNode[]) =>
    peer === "" ? { ...all, nodes } : undefined;
  if (healthy.length > 0) {
    const text = `${healthy.length} of ${all.nodes.length} instances of ${destination} ${healthy.length === 1 ? "is" : "are"} healthy.`;
    return { registration, health: passed(text), receivers: receivers(healthy) };
  }

  const fault = describeOutage(destination, all);
  const failing = peer === "" ? await readFailOpen(reads, destination) : [];
  if (failing.length > 0) {
    const health = partial(
      `Lookups fail open and return failing instances: ${fault}`,
      REPAIR_ADVICE,
    );
    return { registration, health, receivers: receivers(failing) };
  }

  const answer =
    peer === "" ? await runQuery(reads, { name: destination, datacenter: "" }) : undefined;
  if (answer?.Nodes.length) {
    const advice = `Only callers that look up \`${destination}.query.consul\` get an instance, from ${answer.place}.`;
    return {
      registration: passed(`${destination} has a prepared query.`),
      health: partial(fault, advice),
      receivers: answer.isLocal ? receivers(answer.Nodes) : undefined,
    };
  }

  const absence =
    peer === ""
      ? `${destination} is not registered.`
      : `${peer} exports no instances of ${destination}.`;
  return {
    registration:
      all.nodes.length > 0 ? registration : failedUnlessHidden([all], absence, REGISTER_ADVICE),
    health: failedUnlessHidden([all], fault, REPAIR_ADVICE),
    receivers: receivers([]),
  };
}

async function lookUpQuery({ reads, destination }: StepContext, query: QueryName): Promise<Lookup> {
  const answer = await runQuery(reads, query);
  if (answer === undefined) {
    const absence = failed(
      `There is no prepared query named ${query.name} in ${query.datacenter || reads.datacenter}.`,
      "Check the name. A query exists only in the datacenter where it was created.",
    );
    return { registration: absence, health: absence, receivers: undefined };
  }

  const { Service, Nodes, Failovers, place, isLocal } = answer;
  const all = await reads.instances({ Service, Datacenter: query.datacenter });
  const count = Nodes.length === 1 ? "1 instance" : `${Nodes.length} instances`;
  return {
    registration: passed(`${destination} looks up ${Service}.`),
    health:
      Nodes.length > 0
        ? passed(`The query returns ${count} from ${place}${Failovers > 0 ? " (failover)" : ""}.`)
        : failedUnlessHidden(
            [all],
            describeOutage(destination, all),
            `Check the health of ${Service}, and the query's filters and failover targets.`,
          ),
    receivers: isLocal ? { ...all, nodes: Nodes } : undefined,
  };
}

function describeOutage(name: string, { nodes }: Instances): string {
  const check = nodes.flatMap(({ Checks }) => Checks ?? []).find(isCritical);
  return `${name} has no healthy instance.${check ? ` ${checkText(check)}` : ""}`;
}

/** Returns the instances that DNS returns for a service without a healthy one. */
async function readFailOpen(
  reads: MeshReads,
  ServiceName: string,
): Promise<readonly CheckServiceNode[]> {
  const read: FailOpenRead = (method, args) => reads.call(method, args);
  const args = {
    ...reads.options,
    ServiceName,
    ServiceTags: [],
    NodeMetaFilters: {},
    Status: "not-critical",
  } as const;
  return (await failOpen(read, args, await read("Health.ServiceNodes", args))).value.Nodes;
}

/** Returns a query's result with the place that has answered, or undefined for an unknown query. */
async function runQuery(reads: MeshReads, { name, datacenter }: QueryName) {
  try {
    const { value } = await reads.call("PreparedQuery.Execute", {
      Datacenter: datacenter,
      QueryIDOrName: name,
      Limit: 0,
      Connect: false,
      Source: { Node: "", Ip: "" },
      Agent: { Node: "" },
    });
    const place = value.Datacenter || `peer ${value.PeerName}`;
    return { ...value, place, isLocal: place === reads.datacenter };
  } catch (error) {
    if (reasonOf(error) === "query-missing") return undefined;
    throw error;
  }
}
