/** Runs agents and commands. Rollcall runs in this process, because the table needs hundreds. */
import { runCli } from "../../../../src/cli/run-cli.ts";
import { createTestHost } from "../../../../src/cli/testkit.ts";
import { RollcallError } from "../../../../src/errors/index.ts";
import { nodePlatform } from "../../../../src/platform/node/index.ts";
import { simPlatform } from "../../../../src/platform/sim/index.ts";
import { startAgentWithFlags } from "../../harness/embedded-agent.ts";
import {
  AgentProcess,
  eventually,
  nextAddress,
  PROGRAMS,
  run,
  type CommandResult,
} from "../../harness/index.ts";

export interface Runner {
  /** Resolves with undefined if the agent refuses to start. */
  startAgent(
    role: "server" | "client",
    configFile: string,
  ): Promise<(AsyncDisposable & { readonly address: string }) | undefined>;
  runCommand(args: readonly string[]): Promise<CommandResult>;
}

export const consul: Runner = {
  async startAgent(role, configFile) {
    const agent = new AgentProcess(role === "server" ? "dev" : role, {
      implementation: "consul-1.16",
      flags: [`-config-file=${configFile}`],
    });
    const isSettled = async () => !agent.isRunning || agent.output.includes("agent running!");
    await eventually("the agent runs or exits", isSettled, Boolean);
    return agent.isRunning ? agent : undefined;
  },
  runCommand: (args) => run([PROGRAMS["consul-1.16"], ...args]),
};

export const rollcall: Runner = {
  async startAgent(role, configFile) {
    const address = nextAddress();
    try {
      const agent = await startAgentWithFlags([
        ...(role === "server" ? ["-dev"] : []),
        `-node=${role}`,
        `-bind=${address}`,
        `-client=${address}`,
        `-config-file=${configFile}`,
      ]);
      return { address, [Symbol.asyncDispose]: () => agent[Symbol.asyncDispose]() };
    } catch (error) {
      if (error instanceof RollcallError && error.code === "config/invalid") return undefined;
      throw error;
    }
  },
  async runCommand(args) {
    const { host, output } = createTestHost(simPlatform({ seed: 1 }), { platform: nodePlatform() });
    const code = await runCli(args, host);
    return { code, ...output };
  },
};
