// Blocking queries on their whole path, while the server or the client agent has a long queue of
// other requests.
import { expect, test } from "vitest";
import { SimScheduler } from "../../../src/platform/sim/index.ts";
import { simWorld } from "../../../src/agent/simulation/world.testkit.ts";

const HOSTS = { server: "10.0.0.1", client: "10.0.1.1" };
type Name = keyof typeof HOSTS;
const CROWD = 300;

/** Each job of the slow agent takes 10 ms on average. */
async function startAgents(slow: Name) {
  const world = simWorld(1, { hcl: "limits { http_max_conns_per_client = 1000 }", isBare: true });
  const { clock } = world;
  const start = (name: Name, ...role: string[]) => {
    const own = world.machine(HOSTS[name], name, name);
    const scheduler = new SimScheduler(clock, own.random, name === slow ? 1 : 0);
    return world.startAlone(name, { platform: { ...own, scheduler }, flags: role });
  };
  const server = await start("server", "-bootstrap");
  const client = await start("client", `-retry-join=${HOSTS.server}`);
  const agents = { server, client };
  const send = (name: Name, path: string, body?: string) =>
    agents[name].request(`${body === undefined ? "GET" : "PUT"} ${path}`, body);
  const register = (Port: number) => {
    const body = { Node: "n", Address: "10.0.2.1", Service: { Service: "web", Port } };
    return send("server", "/v1/catalog/register", JSON.stringify(body));
  };
  await clock.run(20_000);
  await clock.until(register(1));
  const { body } = await clock.until(send("client", "/v1/catalog/service/web"));
  const [{ ModifyIndex: index }] = JSON.parse(body) as [{ ModifyIndex: number }];
  return {
    clock,
    send,
    register,
    index,
    /** Sends many requests, and waits until they are queued. */
    async sendCrowd(name: Name, path: string) {
      const crowd = { answeredCount: 0, answered: [] as Promise<unknown>[] };
      for (let i = 0; i < CROWD; i += 1) {
        crowd.answered.push(send(name, `${path}&n=${i}`).then(() => (crowd.answeredCount += 1)));
      }
      await clock.run(200);
      return crowd;
    },
    [Symbol.asyncDispose]: world[Symbol.asyncDispose],
  };
}

test.for([
  ["server", "server"],
  ["server", "client"],
  ["client", "client"],
] as const)(
  "with a slow %s, a change reaches the watchers at the %s before most reads of their route",
  { tags: "ci" },
  async ([slow, name]) => {
    await using agents = await startAgents(slow);
    const { clock, send, index } = agents;
    const reads = await agents.sendCrowd(name, "/v1/catalog/service/web?");
    const watch = () => send(name, `/v1/catalog/service/web?index=${index}`);
    const watchers = Promise.all(Array.from({ length: 30 }, watch));
    await clock.until(agents.register(2));
    for (const { body } of await clock.until(watchers)) expect(body).toContain('"ServicePort":2');
    expect(reads.answeredCount).toBeLessThan(CROWD / 2);
    await clock.until(Promise.all(reads.answered));
  },
);

test(
  "a crowd of blocking queries starves neither reads nor other watchers",
  { tags: "ci" },
  async () => {
    await using agents = await startAgents("server");
    const { clock, send, index } = agents;
    const crowd = await agents.sendCrowd("server", "/v1/health/service/web?index=1");
    const others = Promise.all([
      send("server", `/v1/catalog/service/web?index=${index}`),
      send("client", `/v1/health/service/web?index=${index}`),
      ...Array.from({ length: 30 }, () => send("server", "/v1/health/service/web")),
    ]);
    await clock.until(agents.register(2));
    for (const { status } of await clock.until(others)) expect(status).toBe(200);
    expect(crowd.answeredCount).toBeLessThan(CROWD / 2);
    await clock.until(Promise.all(crowd.answered));
  },
);
