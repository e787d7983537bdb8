/** Simulated machines with the files of `rollcall secure`, which can be wiped and cut off. */
import { expect } from "vitest";
import { simWorld, type AgentSpec, type SimAgent } from "../../agent/simulation/world.testkit.ts";
import { COMMANDS } from "../registry.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { readDirectory } from "./directory/index.ts";
import { initCluster, installOn, type CommandResult } from "./testkit.ts";

// Loading a command takes real time, during which virtual time would run out.
await COMMANDS["backup restore"]?.load();

export const BACKUP_NAME = "dc1-20261222T100000Z-900-aaaaaaaa.snap";

export type SecureWorld = Awaited<ReturnType<typeof initSecureWorld>>;

/** Runs `secure init` with servers at 10.0.0.1, 10.0.0.2, …, and starts none of them. */
export async function initSecureWorld(serverCount: number, seed: string | number = 1) {
  const addresses = Array.from({ length: serverCount }, (_, at) => `10.0.0.${at + 1}`);
  const operator = await initCluster(...addresses);
  const { platform } = operator;
  const world = simWorld(seed, { beside: platform });
  const token = await operator.readManagementToken();

  /** Starts a command on the operator's machine, and leaves the clock to the test. */
  const startCommand = async (line: string): Promise<CommandResult> => {
    const { host, output } = createTestHost(platform);
    return { exitCode: await runCli(line.split(" "), host), ...output };
  };
  const findMachine = async (name: string) => {
    const { machines } = await readDirectory(platform.disk, "secure");
    const machine = machines.find((one) => one.node === name);
    if (machine === undefined) throw new Error(`the directory has no ${name}`);
    return machine;
  };

  return {
    ...operator,
    world,
    token,
    clock: platform.clock,
    findMachine,
    startCommand,
    run: (line: string) => platform.clock.until(startCommand(line)),

    /**
     * Starts an agent on an empty disk. An earlier agent with its name loses its power.
     *
     * @param options.host the address of a client
     */
    async boot(name: string, { host = "", ...more }: AgentSpec = {}): Promise<SimAgent> {
      world.agents.findLast((agent) => agent.name === name)?.crash();
      const machine = await findMachine(name);
      const address = machine.address || host;
      const own = world.machine(address, name, `${seed} ${world.agents.length}`);
      const { stdout } = await operator.secure("export", machine.name);
      expect(await installOn(own, stdout)).toMatchObject({ exitCode: 0 });

      const argv = ["-config-dir=/etc/rollcall.d", `-bind=${address}`, `-client=${address}`];
      const spec = { host: address, platform: own, argvOf: () => argv, token, ...more };
      return await world.startAlone(name, { ...spec, isServer: machine.role === "server" });
    },

    /** Saves an agent's cluster in the directory `saved`, and returns the file's path. */
    async saveBackup({ host }: SimAgent, name = BACKUP_NAME): Promise<string> {
      await platform.disk.makeDirectory("saved");
      const line = `snapshot save -http-addr=${host}:8500 -token=${token} saved/${name}`;
      expect(await platform.clock.until(startCommand(line))).toMatchObject({ exitCode: 0 });
      return `saved/${name}`;
    },

    [Symbol.asyncDispose]: () => world[Symbol.asyncDispose](),
  };
}
