/**
 * Counts the bytes that one change among 500 instances costs, for each kind of program that follows
 * a service of another datacenter.
 *
 * @module-tag nightly
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { query as dnsQuery } from "../../../src/dns/testkit.ts";
import { requestText } from "../../../src/http/testkit.ts";
import {
  CLIENT,
  MANAGEMENT,
  OWNER,
  registrationOf,
  startSites,
  WEB,
  type Sites,
} from "./testkit.ts";

const INSTANCE_COUNT = 500;
const ANONYMOUS = "00000000-0000-0000-0000-000000000002";
const MOST_NODES = `service "web" { policy = "read" } node_prefix "node-" { policy = "read" }`;

let sites: Sites;

beforeAll(async () => {
  sites = await startSites(INSTANCE_COUNT);
  const { call, newToken } = sites;
  await call("PUT", `/v1/acl/token/${ANONYMOUS}`, { Policies: [(await newToken()).policy] });
  await call("POST", "/v1/query", { Name: "web", Service: { Service: "web" } });
  const failover = { Service: "web", Failover: { Datacenters: ["dc1"] } };
  await call("POST", "/v1/query", { Name: "nearest", Service: failover }, CLIENT);

  const Listeners = [{ Port: 80, Services: [{ Name: "web" }] }];
  await call("PUT", "/v1/config", { Kind: "ingress-gateway", Name: "ingress", Listeners });
  for (let at = 0; at < INSTANCE_COUNT; at += 1) {
    const Service = { Service: "ingress", Kind: "ingress-gateway" };
    await call("PUT", "/v1/catalog/register", { ...registrationOf(at, ""), Service, Checks: [] });
  }
});
afterAll(() => sites[Symbol.asyncDispose]());

/** A program at the client agent of `dc2`. */
interface Program extends Disposable {
  /** Returns the latest response. A program that polls sends its request first. */
  readonly read: () => string | Promise<string>;
}
type Start = () => Program | Promise<Program>;

const watching =
  (path: string, rules?: string): Start =>
  async () => {
    const token = rules === undefined ? MANAGEMENT : (await sites.newToken(rules)).secret;
    const watcher = sites.watch(CLIENT, path, token);
    return { read: () => watcher.bodies.at(-1) ?? "", [Symbol.dispose]: watcher.stop };
  };

const polling =
  (path: string): Start =>
  () => ({ read: () => sites.call("GET", path, "", CLIENT), [Symbol.dispose]: () => {} });

const streaming =
  (path: string): Start =>
  async () => {
    const { signal } = new AbortController();
    const connecting = sites.network.at(CLIENT).connect({ host: CLIENT, port: 8500 }, { signal });
    const stream = await sites.clock.until(connecting);
    let text = "";
    stream.on("data", (chunk: Buffer) => (text += chunk.toString()));
    stream.write(requestText({ path }));
    return { read: () => text, [Symbol.dispose]: () => void stream.destroy() };
  };

const resolving =
  (name: string): Start =>
  async () => {
    let reply = "";
    const onReply = (bytes: Uint8Array) => (reply = Buffer.from(bytes).toString("latin1"));
    const socket = await sites.network.at(CLIENT).bindDatagram({ host: CLIENT, port: 0 }, onReply);
    const read = async (): Promise<string> => {
      socket.send(dnsQuery(name, "SRV", { edns: 4096 }), { host: CLIENT, port: 8600 });
      await sites.clock.run(2000);
      return reply;
    };
    return { read, [Symbol.dispose]: () => void socket[Symbol.asyncDispose]() };
  };

let changeCount = 0;

/** Changes the node, the service and the check of one instance. Returns a text that each gets. */
async function changeInstance(): Promise<string> {
  const mark = `change-${(changeCount += 1)}`;
  const registration = registrationOf(250, mark);
  const Service = { ...registration.Service, Tags: ["v1", mark] };
  await sites.call("PUT", "/v1/catalog/register", { ...registration, Service, NodeMeta: { mark } });
  return mark;
}

/**
 * The most bytes for one change. The count includes the calls that agents make in the background,
 * such as those of the replication. The whole list has 260 kB.
 */
const CHANGE_MAX_BYTES = 4000;
/** The most bytes for a list whose instances have a new order. */
const SHUFFLED_MAX_BYTES = 10_000;

// The configuration of a proxy uses the calls of `/v1/health/connect` for its upstreams, those of
// the list of services for remote mesh gateways, and polls its prepared queries.
test.for<readonly [string, Start, number?]>([
  ["health", watching(WEB)],
  ["health with a selection", watching(`${WEB}&passing&tag=v1&filter=Service.Port==8080`)],
  ["health in the mesh", watching("/v1/health/connect/web?dc=dc1")],
  ["a stream of changes", streaming("/v1/watch/service/web?dc=dc1")],
  ["health, consistent", watching(`${WEB}&consistent`)],
  ["health by distance", watching(`${WEB}&near=node-1`)],
  ["health with the central configuration", watching(`${WEB}&merge-central-config`)],
  ["health with a token for some nodes", watching(WEB, MOST_NODES)],
  ["ingress gateways", watching("/v1/health/ingress/web?dc=dc1")],
  ["checks", watching("/v1/health/checks/web?dc=dc1")],
  ["checks in a state", watching("/v1/health/state/any?dc=dc1")],
  ["catalog", watching("/v1/catalog/service/web?dc=dc1")],
  ["catalog in the mesh", watching("/v1/catalog/connect/web?dc=dc1")],
  ["the list of services", watching("/v1/internal/ui/services?dc=dc1")],
  ["the list of nodes", watching("/v1/internal/ui/nodes?dc=dc1")],
  ["polling", polling(WEB)],
  ["DNS", resolving("web.service.dc1.consul")],
  ["a prepared query", polling("/v1/query/web/execute?dc=dc1"), SHUFFLED_MAX_BYTES],
  ["a prepared query that fails over", polling("/v1/query/nearest/execute"), SHUFFLED_MAX_BYTES],
  // These come last, because the agent keeps following a cached result.
  ["health, cached", watching(`${WEB}&cached`)],
  ["catalog, cached", watching("/v1/catalog/service/web?dc=dc1&cached")],
])("only the change crosses the link: %s", async ([title, start, maxBytes = CHANGE_MAX_BYTES]) => {
  const { clock, countBytes } = sites;
  const [link, local] = await (async () => {
    using program = await start();
    await clock.run(5000);
    await program.read();

    let localBytes = 0;
    const linkBytes = await countBytes(async () => {
      localBytes = await countBytes(async () => {
        const mark = await changeInstance();
        await clock.run(2000);
        // A reply of DNS has only a few instances, and none of the changed fields.
        expect(await program.read()).toContain(title === "DNS" ? "node-" : mark);
      }, CLIENT);
    }, OWNER);
    return [linkBytes, localBytes];
  })();

  // A last change ends the blocking query, and the pause ends the feed.
  await changeInstance();
  await clock.run(35_000);

  expect(link).toBeLessThan(maxBytes);
  // A client agent gets the result of a failover as that of a local query, and so as a whole.
  if (title.endsWith("fails over")) return;

  expect(local).toBeLessThanOrEqual(maxBytes);
});
