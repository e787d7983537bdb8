/** A simulated server with ACLs that deny, with its HTTP API and the command line. */
import { startWorld } from "../../agent/simulation/world.testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

export const ROOT = "11111111-1111-4111-8111-111111111111";
const HCL = `performance { raft_multiplier = 1 } disable_coordinates = true
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }`;

export type Stored = Readonly<
  Record<"ID" | "AccessorID" | "SecretID", string> & { ModifyIndex: number }
>;

/** Starts a server, and a client agent through which all requests go. */
export async function startLab() {
  const world = await startWorld("s1 c1", { hcl: HCL });
  await world.leader();
  await world.clock.run(3000);
  const agent = world.agent("c1");
  const pathOf = (line: string): string => line.replace(" ", " /v1/");

  const start = (line: string, body?: object | string, token = ROOT) =>
    agent.request(pathOf(line), body, token);
  const call = <T = Stored>(line: string, body?: object | string, token = ROOT) =>
    agent.json<T>(pathOf(line), body, token);

  /** Runs commands at the same time. Each is a list of its name and its arguments. */
  async function run(...commands: readonly (readonly [name: string, ...args: string[]])[]) {
    // Commands load their code in real time, in which virtual time would let their timeouts pass.
    const { host: loader } = createTestHost(simPlatform({ seed: "load" }));
    for (const [name] of commands) await runCli([...name.split(" "), "-h"], loader);

    const running = commands.map(async ([name, ...args]) => {
      const { host, output } = createTestHost(agent.platform);
      const flags = [`-http-addr=${agent.host}:8500`, `-token=${ROOT}`];
      const exitCode = await runCli([...name.split(" "), ...flags, ...args], host);
      return { exitCode, ...output };
    });
    return await world.clock.until(Promise.all(running));
  }

  return {
    world,
    start,
    call,
    run,
    send: (...request: Parameters<typeof start>) => world.clock.until(start(...request)),
    /** Creates a policy, and returns the secret of a new token with it. */
    async tokenWith(Name: string, Rules: string): Promise<string> {
      await call("PUT acl/policy", { Name, Rules });
      return (await call("PUT acl/token", { Policies: [{ Name }] })).SecretID;
    },
    [Symbol.asyncDispose]: () => world[Symbol.asyncDispose](),
  };
}
export type Lab = Awaited<ReturnType<typeof startLab>>;
