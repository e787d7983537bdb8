/**
 * Test fixture: complete agents on simulated machines, which tests start, stop and copy one by one.
 */
import { dirname } from "node:path";
import type { Member } from "../../http/index.ts";
import { exchangeBytes } from "../../http/testkit.ts";
import type { SimPlatform } from "../../platform/sim/index.ts";
import { simWorld, type SimAgent } from "../simulation/world.testkit.ts";

export function simulatedMachines(seed: string | number) {
  const world = simWorld(seed, { isBare: true });
  const { clock } = world;
  const machines = new Map<string, SimPlatform>();
  const agents = new Map<string, SimAgent>();
  let diskCount = 0;
  const eraseDisk = (host: string): SimPlatform => {
    const machine = world.machine(host, "sim", `${seed} ${(diskCount += 1)}`);
    machines.set(host, machine);
    return machine;
  };
  const machineAt = (host: string): SimPlatform => machines.get(host) ?? eraseDisk(host);
  const agentAt = (host: string): SimAgent => {
    const agent = agents.get(host);
    if (agent === undefined) throw new Error(`no agent runs at ${host}`);
    return agent;
  };
  /** Stops an agent without a leave. */
  const stop = async (host: string): Promise<void> => {
    await clock.until(agentAt(host).stop());
    agents.delete(host);
  };
  /**
   * @param request for example `GET /v1/agent/members`
   * @throws if the status is not 200
   */
  const send = async (host: string, request: string, body = "", token = ""): Promise<string> => {
    const response = await agentAt(host).call(request, body, token);
    if (response.status !== 200) throw new Error(`${response.status}: ${response.body}`);
    return response.body;
  };
  const get = <T>(host: string, path: string, token = "") =>
    agentAt(host).json<T>(`GET ${path}`, "", token);
  /**
   * Sends and returns bytes, one in each character.
   *
   * @throws if the status is not 200
   */
  const exchange = async (host: string, request: string, sent = ""): Promise<string> => {
    const { status, body } = await clock.until(
      exchangeBytes(machineAt(host).network, host, request, sent),
    );
    if (status !== 200) throw new Error(`${status}: ${body}`);
    return body;
  };
  // HTTP 1.0 has no chunks.
  const saveSnapshot = (host: string) => exchange(host, "GET /v1/snapshot");
  const restoreSnapshot = async (host: string, archive: string): Promise<void> =>
    void (await exchange(host, "PUT /v1/snapshot", archive));
  return {
    clock,
    links: world.links,
    eraseDisk,
    machineAt,
    agentAt,
    stop,
    send,
    get,
    saveSnapshot,
    restoreSnapshot,
    members: (host: string, token = "") => get<Member[]>(host, "/v1/agent/members", token),
    log: (host: string): string => agentAt(host).lines.join("\n"),
    async start(host: string, name: string, hcl: string, ...flags: string[]): Promise<void> {
      const spec = { host, hcl, flags, platform: machineAt(host), isServer: false };
      agents.set(host, await world.startAlone(name, spec));
    },
    /** Restores a snapshot of the cluster at `from` into the cluster at `to`. */
    restore: async (from: string, to: string) => restoreSnapshot(to, await saveSnapshot(from)),
    async copyDisk(from: string, to: string): Promise<void> {
      const [{ disk: source }, { disk: copy }] = [machineAt(from), eraseDisk(to)];
      for (const path of source.filesBelow("/data").keys()) {
        await copy.makeDirectory(dirname(path));
        await copy.replace(path, source.peek(path));
      }
    },
    [Symbol.asyncDispose]: world[Symbol.asyncDispose],
  };
}
