/** Simulated machines whose agents have the unchanged files of the `rollcall secure` commands. */
import { expect } from "vitest";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { installOn, type CommandResult, type OperatorMachine } from "./testkit.ts";
import { simWorld, type SimWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";

/** The time within which new servers elect a leader, and agents register their nodes. */
export const SETTLE_MS = 15_000;

export class SecureMachines implements AsyncDisposable {
  readonly #operator: OperatorMachine;
  readonly #world: SimWorld;

  constructor(operator: OperatorMachine) {
    this.#operator = operator;
    this.#world = simWorld("machine", { beside: operator.platform });
  }

  /**
   * Installs files on a new machine with an empty disk, and starts its agent.
   *
   * @param args of `secure export`
   */
  async start(address: string, ...args: readonly string[]): Promise<void> {
    const { stdout } = await this.#operator.secure("export", ...args);
    await this.startWith(address, stdout);
  }

  /** Does the same with the input of `secure install`. */
  async startWith(address: string, input: string): Promise<void> {
    const world = this.#world;
    const platform = world.machine(address, "machine", `machine ${world.agents.length + 1}`);
    expect(await installOn(platform, input)).toMatchObject({ exitCode: 0, stderr: "" });

    const argv = ["-config-dir=/etc/rollcall.d", `-bind=${address}`, `-client=${address}`];
    // With `auto_config`, the start waits for a server.
    const agent = await world.startAlone(address, { host: address, platform, argvOf: () => argv });
    await world.clock.until(agent.agent.joinConfigured("lan"));
  }

  stop(address: string): Promise<void> {
    return this.#world.clock.until(this.agentAt(address).stop());
  }

  agentAt(address: string): SimAgent {
    return this.#world.agent(address);
  }

  /** Sends a request to an agent. It is a write if it has a body. */
  send(address: string, token: string, path: string, body?: object): ReturnType<SimAgent["send"]> {
    return this.agentAt(address).call(`${body ? "PUT" : "GET"} /v1/${path}`, body, token);
  }

  /** Returns whether an agent accepts a token. */
  async accepts(address: string, token: string): Promise<boolean> {
    return (await this.send(address, token, "acl/token/self")).status === 200;
  }

  /** Runs a command on the operator's machine, with variables that name an agent and a token. */
  async command(
    address: string,
    token: string,
    ...args: readonly string[]
  ): Promise<CommandResult> {
    const { platform } = this.#operator;
    platform.host.setEnv("CONSUL_HTTP_ADDR", `${address}:8500`);
    platform.host.setEnv("CONSUL_HTTP_TOKEN", token);
    const { host, output } = createTestHost(platform);
    const exitCode = await platform.clock.until(runCli(args, host));
    platform.host.setEnv("CONSUL_HTTP_ADDR", "");
    platform.host.setEnv("CONSUL_HTTP_TOKEN", "");
    return { exitCode, ...output };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#world[Symbol.asyncDispose]();
  }
}
