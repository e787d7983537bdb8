/**
 * Three voters with `raft_multiplier = 1`, and client agents that all use one chosen server. The
 * address of the service `db` counts its changes.
 */
import { vi } from "vitest";
import { query, showMessage } from "../../../src/dns/testkit.ts";
import { headerOf } from "../../../src/http/testkit.ts";
import { ServerList } from "../../../src/rpc/index.ts";
import type { ServerRules } from "../../../src/server/index.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import { faultWorld } from "../harness/fault-world.ts";

type Role = "leader" | "follower" | "replica";

interface SteeredClusterOptions {
  /** The server that the client agents use. */
  readonly used: Role;
  readonly clientCount: number;
  readonly settings?: string;
  readonly token?: string;
  readonly rules?: Partial<ServerRules>;
}

const COMMON = `ports { serf_wan = -1 } disable_coordinates = true retry_interval = "1s"`;
const SERVER = "performance { raft_multiplier = 1 } bootstrap_expect = 3";
const PROGRAM_HOST = "10.0.9.1";
const DNS_TIMEOUT_MS = 2000;

/**
 * Returns the number of the change whose address a response has.
 *
 * @throws if it has none
 */
export function changeIn(text: string): number {
  const number = /10\.1\.0\.(\d+)/.exec(text)?.[1];
  if (number === undefined) throw new Error(`a response lacks the service: ${text}`);
  return Number(number);
}

export async function startSteeredCluster(options: SteeredClusterOptions) {
  const { used: role, clientCount, settings = "", token = "", rules = {} } = options;
  const world = faultWorld("steered", {
    latencyMs: 1,
    callerHost: PROGRAM_HOST,
    hcl: `${COMMON} ${settings}`,
    peers: ["10.0.0.1", "10.0.0.2"],
    rulesOf: () => rules,
  });
  const { clock, network } = world;
  const add = (name: string, hcl: string): SimAgent => world.add(name, { hcl });
  const start = async (some: readonly SimAgent[], runMs: number): Promise<void> => {
    await clock.until(world.startAll(some));
    await clock.run(runMs);
  };
  const voters = ["s1", "s2", "s3"].map((name) => add(name, SERVER));
  const replica = role === "replica" ? add("r1", `${SERVER} read_replica = true`) : undefined;
  const servers = [...world.agents];
  await start(servers, 6000);
  const leader = voters.find(({ isLeader }) => isLeader) as SimAgent;
  const [follower, healthy] = voters.filter((one) => one !== leader) as [SimAgent, SimAgent];
  const used = replica ?? (role === "leader" ? leader : follower);

  const clients = Array.from({ length: clientCount }, (_, at) => add(`c${at + 1}`, ""));
  {
    using added = vi.spyOn(ServerList.prototype, "add");
    await start(clients, 2000);
    for (const list of new Set(added.mock.contexts as ServerList[])) {
      if (list.count !== servers.length) throw new Error("a client agent lacks a server");
      while (list.current !== undefined && list.current.name !== used.name) {
        list.demote(list.current);
      }
    }
  }

  /**
   * Sends an HTTP request to an agent.
   *
   * @param request such as `GET /v1/kv/a`
   */
  const send = async (to: SimAgent, request: string, body = "", more = {}) => {
    const headers = { "X-Consul-Token": token, Connection: "keep-alive", ...more };
    const call = { headers, timeoutMs: 400_000, ...(body && { body }) };
    const response = await world.http(to, request, call);
    const header = (name: string): string => (response && headerOf(response, name)) ?? "";
    return { status: response?.status ?? 0, body: response?.body ?? "", header };
  };
  let changeCount = 0;
  /**
   * Gives `db` its next address, through a server without a fault.
   *
   * @returns its number; undefined after an error
   */
  const change = async (): Promise<number | undefined> => {
    const number = (changeCount += 1);
    const Service = { Service: "db", Address: `10.1.0.${number}` };
    const body = JSON.stringify({ Node: "external", Address: "10.2.0.1", Service });
    const { status } = await send(healthy, "PUT /v1/catalog/register", body);
    return status === 200 ? number : undefined;
  };
  /** Returns the addresses of a service in DNS; undefined after SERVFAIL or a timeout. */
  const resolve = async ({ host }: SimAgent, service = "db"): Promise<string | undefined> => {
    let settle = (_reply?: Uint8Array): void => {};
    const replied = new Promise<Uint8Array | undefined>((resolved) => (settle = resolved));
    await using socket = await network
      .at(PROGRAM_HOST)
      .bindDatagram({ host: PROGRAM_HOST, port: 0 }, (bytes) => settle(bytes));
    using _timer = clock.after(DNS_TIMEOUT_MS, () => settle());
    socket.send(query(`${service}.service.consul`, "A"), { host, port: 8600 });
    const reply = await replied;
    const message = reply && showMessage(Buffer.from(reply));
    return message?.rcode === "SERVFAIL" ? undefined : message?.answer.join();
  };
  await clock.until(change());
  await clock.run(200);
  return {
    ...world,
    servers,
    clients,
    leader,
    healthy,
    used,
    send,
    call: (...call: Parameters<typeof send>) => clock.until(send(...call)),
    change,
    resolve,
  };
}

export type SteeredCluster = Awaited<ReturnType<typeof startSteeredCluster>>;
