/**
 * Compares each read that depends on a part of a table with a fresh evaluation, for all names and
 * after each of many random commands. cached-reads.test.ts draws only one name for each query.
 */
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import { RollcallError } from "../../../src/errors/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { exportsOf } from "../../../src/server/endpoints/exported-services.ts";
import {
  connectInstances,
  gatewaysOf,
  servicesOfGateway,
} from "../../../src/server/endpoints/gateway-services.ts";
import { InstanceJoin } from "../../../src/server/endpoints/instance-join.ts";
import {
  NODE_IDS,
  NODES,
  SERVICES,
} from "../../../src/server/endpoints/random-commands.testkit.ts";
import { Store, type ReadView } from "../../../src/server/state/index.ts";
import {
  ACL_NAMES,
  ADDRESSES,
  createCommandSource,
  DATACENTERS,
  GATEWAYS,
  IDS,
  PEERS,
  secretOf,
} from "./random-writes.ts";

type Read = (view: ReadView, name: string) => unknown;

// oxfmt-ignore
const READS: Readonly<Record<string, readonly [names: readonly string[], Read]>> = {
  nodeById: [NODE_IDS, (view, id) => view.nodeById(id)],
  nodeByPrefix: [["aa", "AB0"], (view, id) => view.nodeByNameOrId(id)],
  service: [NODES, (view, node) => view.service(node, "One")],
  registrations: [SERVICES, (view, name) => view.registrations(name)],
  meshInstances: [SERVICES, (view, name) => view.meshInstances(name)],
  joinedProxies: [SERVICES, (view, name) => connectInstances(view, name).map((one) => new InstanceJoin(view).get(one))],
  instancesAt: [ADDRESSES, (view, address) => view.instancesAt(address)],
  coordinates: [NODES, (view, node) => view.coordinatesOfNode(node)],
  virtualIp: [SERVICES, (view, name) => view.virtualIp(name)],
  importedVirtualIps: [[""], (view) => view.servicesWithVirtualIp("imported")],
  entry: [SERVICES, (view, name) => view.configEntries.find("service-defaults", name)],
  entries: [[""], (view) => view.configEntries.list("service-resolver")],
  ingressGateways: [SERVICES, (view, name) => gatewaysOf(view, "ingress-gateway", name)],
  terminatingGateways: [SERVICES, (view, name) => gatewaysOf(view, "terminating-gateway", name)],
  servicesOfGateway: [GATEWAYS, servicesOfGateway],
  exports: [PEERS, (view, peer) => exportsOf(view, peer, "dc1")],
  intention: [IDS, (view, id) => view.intentions.find(id)],
  intentions: [[""], (view) => view.intentions.all()],
  bySource: [SERVICES, (view, name) => view.intentions.match("source", name)],
  byDestination: [SERVICES, (view, name) => view.intentions.match("destination", name)],
  token: [IDS, (view, id) => view.acl.token(id)],
  tokenBySecret: [IDS, (view, id) => view.acl.tokenBySecret(secretOf(id))],
  policy: [IDS, (view, id) => view.acl.policy(id)],
  policyByName: [ACL_NAMES, (view, name) => view.acl.policyByName(name)],
  role: [IDS, (view, id) => view.acl.role(id)],
  roleByName: [ACL_NAMES, (view, name) => view.acl.roleByName(name)],
  authMethod: [ACL_NAMES, (view, name) => view.acl.authMethod(name)],
  bindingRule: [IDS, (view, id) => view.acl.bindingRule(id)],
  federationState: [DATACENTERS, (view, name) => view.federationState(name)],
  peering: [PEERS, (view, name) => view.peerings.find(name)],
  peeringById: [IDS, (view, id) => view.peerings.byId(id)],
  trustBundle: [PEERS, (view, name) => view.peerings.trustBundle(name)],
};

/** Returns the text of an error as the result: Consul can store entries that do not compile. */
function attempt(read: Read, view: ReadView, name: string): unknown {
  try {
    return read(view, name);
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    return error.message;
  }
}

test("a cached read of a part of a table equals a fresh one", { tags: "ci" }, () => {
  const unchanged = new Set(Object.keys(READS));
  const outdated = new Set<string>();
  for (let seed = 1; seed <= 12; seed += 1) {
    const store = new Store();
    const drawCommand = createCommandSource(new SimRandom(seed), store);
    const before = new Map<string, unknown>();
    for (let index = 1; index <= 250; index += 1) {
      store.apply(index, drawCommand());
      for (const [title, [names, read]] of Object.entries(READS)) {
        for (const name of names) {
          const key = `${title} ${name}`;
          const { found } = store.read(key, (view) => ({ found: attempt(read, view, name) })).value;
          if (!isDeepStrictEqual(found, attempt(read, store.view(), name))) {
            outdated.add(`${key}, seed ${seed}`);
          }
          if (index > 1 && !isDeepStrictEqual(found, before.get(key))) unchanged.delete(title);
          before.set(key, found);
        }
      }
    }
  }
  expect([...outdated]).toEqual([]);
  // A read whose result never changes would pass the comparison.
  expect([...unchanged]).toEqual([]);
});
