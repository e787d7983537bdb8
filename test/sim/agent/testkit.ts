/** Two simulated datacenters with ACLs, in which watchers in `dc2` follow a service of `dc1`. */
import { expect } from "vitest";
import { exchangeBytes } from "../../../src/http/testkit.ts";
import { DisposableScope } from "../../../src/platform/index.ts";
import { simWorld } from "../../../src/agent/simulation/world.testkit.ts";

export const [OWNER, SERVER, CLIENT] = ["10.0.0.1", "10.1.0.1", "10.1.1.1"];
export const MANAGEMENT = "management-secret";
export const WEB = "/v1/health/service/web?dc=dc1";
export const ALL_NODES = 'node_prefix "" { policy = "read" }';
const READS_WEB = `service "web" { policy = "read" } ${ALL_NODES}`;
const LINK = { latency: { kind: "fixed", ms: 100 }, bytesPerS: 2_500_000 } as const;
const ACL = `primary_datacenter = "dc1"
  acl {
    enabled = true, default_policy = "deny", enable_token_replication = true
    tokens { initial_management = "${MANAGEMENT}", agent = "${MANAGEMENT}", replication = "${MANAGEMENT}" }
  }`;

/** Starts a server in each datacenter, and a client agent in `dc2`. */
async function startAgents(scope: DisposableScope) {
  const world = scope.use(simWorld("remote watches", { hcl: ACL }));
  const { clock, network } = world;
  network.links.between(OWNER, SERVER, LINK);
  network.links.between(SERVER, OWNER, LINK);
  await world.start("s1");
  await world.start("s2 c2", { dc: "dc2" });
  await clock.run(30_000);
  const send = (host: string, method: string, path: string, body = "", token = MANAGEMENT) => {
    const agent = world.agents.find((one) => one.host === host) ?? expect.fail("no such agent");
    return agent.request(`${method} ${path}`, body, token);
  };
  /** Calls `/v1/snapshot` in `dc1` with HTTP/1.0, so that the archive is not sent in chunks. */
  const callSnapshot = async (method: string, archive = ""): Promise<string> => {
    const request = `${method} /v1/snapshot?token=${MANAGEMENT}`;
    const { status, body } = await exchangeBytes(network.at(OWNER), OWNER, request, archive);
    expect(status).toBe(200);
    return body;
  };
  return { clock, network, links: network.links, send, callSnapshot };
}
type Agents = Awaited<ReturnType<typeof startAgents>>;

/** Repeats a blocking query at an agent. After an error it pauses, and keeps its index. */
function startWatcher({ clock, send }: Agents, host: string, path: string, token: string) {
  const watcher = { bodies: [] as string[], errors: [] as number[] };
  const stopping = new AbortController();
  const repeat = async (): Promise<void> => {
    for (let index = "0"; !stopping.signal.aborted;) {
      const response = await send(host, "GET", `${path}&index=${index}`, "", token);
      if (response.status === 200) {
        index = new Map(response.headers).get("X-Consul-Index") ?? expect.fail("no index");
        watcher.bodies.push(response.body);
      } else {
        watcher.errors.push(response.status);
        await new Promise<void>((resolve) => clock.after(1000, resolve));
      }
    }
  };
  repeat().catch(() => watcher.errors.push(0));
  return { ...watcher, stop: () => stopping.abort() };
}
export type Watcher = ReturnType<typeof startWatcher>;

export function registrationOf(at: number, Output: string) {
  const Address = `10.1.${at >> 8}.${at & 255}`;
  return {
    ID: `00000000-0000-4000-8000-${String(at).padStart(12, "0")}`,
    Node: `node-${at}`,
    Address,
    TaggedAddresses: { lan: Address, wan: Address },
    Service: { Service: "web", Port: 8080, Tags: ["v1"], Connect: { Native: true } },
    Checks: [{ CheckID: "http", Name: "HTTP", ServiceID: "web", Status: "passing", Output }],
  };
}

/** Starts both datacenters, with instances of `web` in `dc1`. */
export async function startSites(instanceCount: number) {
  const scope = new DisposableScope();
  const agents = await startAgents(scope);
  const { clock, links, send } = agents;
  const call = async (method: string, path: string, body: unknown = "", host = OWNER) => {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const response = await clock.until(send(host, method, path, text));
    expect(response, response.body).toMatchObject({ status: 200 });
    return response.body;
  };
  const change = (output: string, at = 0) =>
    call("PUT", "/v1/catalog/register", registrationOf(at, output));
  for (let at = 0; at < instanceCount; at += 1) await change("first", at);

  let tokenCount = 0;
  const newToken = async (Rules = READS_WEB) => {
    const Name = `reader-${(tokenCount += 1)}`;
    const { ID } = JSON.parse(await call("PUT", "/v1/acl/policy", { Name, Rules })) as Ids;
    const token = JSON.parse(await call("PUT", "/v1/acl/token", { Policies: [{ ID }] })) as Ids;
    return { secret: token.SecretID, accessor: token.AccessorID, policy: { ID, Name } };
  };
  const watch = (host: string, path = WEB, token = MANAGEMENT): Watcher => {
    const watcher = startWatcher(agents, host, path, token);
    scope.defer(watcher.stop);
    return watcher;
  };
  /** Returns the bytes of RPC from and to a host, during an action and the next three seconds. */
  const countBytes = async (act: () => Promise<unknown>, host = OWNER): Promise<number> => {
    let sum = 0;
    using _ = links.fault(({ from, to, port, bytes }) => {
      if (port === 8300 && from !== to && [from, to].includes(host)) sum += bytes;
      return "pass";
    });
    await act();
    await clock.run(3000);
    return sum;
  };
  const stop = () => scope[Symbol.asyncDispose]();
  return { ...agents, call, change, newToken, watch, countBytes, [Symbol.asyncDispose]: stop };
}
type Ids = Readonly<Record<"ID" | "SecretID" | "AccessorID", string>>;
export type Sites = Awaited<ReturnType<typeof startSites>>;
