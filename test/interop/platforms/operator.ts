/** A person who follows the guides in the box of `SystemdMachines`. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { outputMatches, type Block } from "../docs/page-blocks.ts";
import { eventually, type CommandResult } from "../harness/index.ts";
import type { SystemdMachines } from "./systemd-machines.ts";

const PORTS_SCRIPT = fileURLToPath(new URL("accepting-ports.py", import.meta.url));

/** The shell of docs/runbooks/README.md, "Connect". */
const CONNECT = `[ ! -e secure ] || . secure/operator/environment.sh
  api() { curl -sS --fail-with-body --cacert "$CONSUL_CACERT" --cert "$CONSUL_CLIENT_CERT" --key "$CONSUL_CLIENT_KEY" \\
    -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" "$CONSUL_HTTP_ADDR/v1/$1"; }`;

const CHANGE = /\brollcall secure (?=\w)/g;

export class Operator {
  readonly machines: SystemdMachines;

  constructor(machines: SystemdMachines) {
    this.machines = machines;
  }

  async useProgram(executable: string): Promise<void> {
    await this.machines.box.output(`ln -sf ${executable} /usr/sbin/rollcall`);
  }

  /**
   * Runs a command that changes the cluster, and returns all of its output. It gets one attempt,
   * and a shell that hasn't sourced `environment.sh`. A push gets `-yes`.
   *
   * @throws if the command fails
   */
  async change(command: string): Promise<string> {
    const startedAt = performance.now();
    const script = `exec 2>&1\n${command.replaceAll("secure push", "$& -yes")}`;
    const { code, stdout } = await this.machines.box.run(script);
    const seconds = Math.round((performance.now() - startedAt) / 1000);
    console.log(`$ ${command}  # ${seconds} s\n${stdout}`);
    expect(code, `$ ${command}\n${stdout}`).toBe(0);
    return stdout;
  }

  /** Runs a script once, in a shell that is connected to the cluster. */
  run(script: string): Promise<CommandResult> {
    return this.machines.box.run(`${CONNECT}\n${script}`);
  }

  /** Like `run`, but returns the trimmed standard output, and throws if the script fails. */
  output(script: string): Promise<string> {
    return this.machines.box.output(`${CONNECT}\n${script}`);
  }

  /** Like `output`, but repeats the script until it succeeds. */
  waitFor(script: string): Promise<string> {
    const read = () => this.output(`{ ${script}\n} || { sleep 1; false; }`);
    return eventually(script, read, () => true);
  }

  /**
   * Follows a part of a guide, and compares the output. Only the commands of `rollcall secure` get
   * a single attempt.
   *
   * @returns the number of those commands
   */
  async follow(blocks: readonly Block[]): Promise<number> {
    let count = 0;
    for (const block of blocks) {
      if (block.kind === "file") this.write(block.name, block.text);
      if (block.kind !== "command") continue;
      const changeCount = block.command.match(CHANGE)?.length ?? 0;
      if (block.until === "exit code 0") await this.waitFor(block.command);
      else if (changeCount === 0) await this.#waitForOutput(block);
      else {
        const printed = await this.change(block.command);
        expect(matches(printed, block), `$ ${block.command}\n${printed}`).toBe(true);
        count += changeCount;
      }
    }
    return count;
  }

  write(name: string, text: string): void {
    const path = join(this.machines.box.home, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  /** Returns the process ID of each machine's agent, or "0" if it doesn't run. */
  readAgentPids(addresses: readonly string[]): Promise<string[]> {
    const script = "systemctl show -P MainPID rollcall";
    return Promise.all(addresses.map((address) => this.machines.output(address, script)));
  }

  /** Returns the RPC and HTTPS ports of these servers that accept a directory's certificate. */
  async listAcceptingPorts(directory: string, servers: readonly string[]): Promise<string[]> {
    const ports = await this.output(`python3 ${PORTS_SCRIPT} ${directory} ${servers.join(" ")}`);
    return ports.split("\n").filter(Boolean);
  }

  async #waitForOutput(block: Command): Promise<void> {
    await eventually(
      `$ ${block.command}\n${block.output}`,
      () => this.run(`exec 2>&1; set +eo pipefail\n${block.command}`),
      ({ code, stdout }) => (code === 0 || block.output !== "") && matches(stdout, block),
    );
  }
}

type Command = Extract<Block, { kind: "command" }>;

const matches = (printed: string, { output, order }: Command): boolean =>
  outputMatches(printed, { expected: output, order });
