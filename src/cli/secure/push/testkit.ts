/** Simulated machines that the operator's machine reaches through a simulated `ssh`. */
import { expect } from "vitest";
import { simWorld, type SimWorld } from "../../../agent/simulation/world.testkit.ts";
import { VERSION } from "../../../model/index.ts";
import type { Platform } from "../../../platform/index.ts";
import { processPlatform, ProcessLifetime, type SimProcess } from "../../../platform/sim/index.ts";
import type { CliHost } from "../../base/command.ts";
import { runCli } from "../../run-cli.ts";
import { createTestHost } from "../../testkit.ts";
import { sha256Of } from "../machine/machine-connection.ts";
import { simExecutable, SimMachine } from "../machine/sim-machine.testkit.ts";
import { initCluster, type CommandResult, type OperatorMachine } from "../testkit.ts";

export const SERVERS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"] as const;
export const CLIENT = "10.0.1.1";
export const OPERATOR = "10.9.9.9";

const CHANGING_REQUEST = /^\{"name":"(install|activate|rollBack|retire|receivePackage)"/;

export interface PushOptions {
  /** Kills the push, like SIGKILL, as soon as this many of its changes have taken effect. */
  readonly killAfter?: number;
  readonly host?: Partial<CliHost>;
}

export class SimFleet implements AsyncDisposable {
  readonly operator: OperatorMachine;
  readonly world: SimWorld;
  readonly machines = new Map<string, SimMachine>();
  /** What `ssh` prints for a destination, instead of connecting. */
  readonly sshErrors = new Map<string, string>();
  /** The address of each agent that was started, in order. */
  readonly starts: string[] = [];
  /** The output of all pushes, and the arguments of each `ssh`. */
  readonly visible: string[] = [];
  /** Returns whether the start of an agent fails. */
  failsStart: (machine: SimMachine, executable: string) => boolean | Promise<boolean> = () => false;
  sshCountMax = 0;
  #sshCount = 0;

  private constructor(operator: OperatorMachine) {
    this.operator = operator;
    this.world = simWorld("fleet", { beside: operator.platform });
    operator.platform.processes.register("ssh", (process) => this.#ssh(process));
  }

  /** Returns bare machines, and a directory with their servers and the client `app-1`. */
  static async bare(servers: readonly string[] = SERVERS, format?: "deb"): Promise<SimFleet> {
    const fleet = new SimFleet(await initCluster(...servers));
    await fleet.operator.platform.disk.replace("rollcall", simExecutable());
    for (const address of [...servers, CLIENT]) {
      const machine = fleet.add(address, format);
      if (format !== undefined) await machine.preinstall(simExecutable());
    }
    await fleet.secure("add-client", `-ssh=deploy@${CLIENT}`, "app-1");
    return fleet;
  }

  static async running(...args: Parameters<typeof SimFleet.bare>): Promise<SimFleet> {
    const fleet = await SimFleet.bare(...args);
    await fleet.pushAll();
    fleet.starts.length = 0;
    return fleet;
  }

  add(address: string, format?: "deb"): SimMachine {
    const machine = new SimMachine(this.world, address, format);
    machine.failsStart = (executable) => {
      this.starts.push(address);
      return this.failsStart(machine, executable);
    };
    this.machines.set(address, machine);
    return machine;
  }

  at(address: string): SimMachine {
    const machine = this.machines.get(address);
    if (machine === undefined) throw new Error(`there is no machine at ${address}`);
    return machine;
  }

  /** Cuts a machine's power for good. */
  destroy(address: string): void {
    this.at(address).agent.crash();
    this.machines.delete(address);
  }

  /** Runs a subcommand of `rollcall secure` that must succeed. */
  async secure(...args: readonly string[]): Promise<void> {
    const { exitCode, stderr } = await this.operator.secure(...args);
    expect(exitCode, stderr).toBe(0);
  }

  /** Runs a push that must succeed, and returns its output. */
  async pushAll(...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.push(["-yes", ...args]);
    expect(exitCode, stdout + stderr).toBe(0);
    return stdout;
  }

  push(args: readonly string[], options?: PushOptions): Promise<CommandResult> {
    return this.world.clock.until(this.startPush(args, options));
  }

  /** Leaves the clock to the test. The exit code of a killed push is 137. */
  async startPush(args: readonly string[], options: PushOptions = {}): Promise<CommandResult> {
    const life = new ProcessLifetime();
    const killed = new Promise<number>((resolve) => void life.onEnd(() => resolve(137)));
    let count = 0;
    const platform = this.#platformOf(life, () => {
      count += 1;
      if (count === options.killAfter) life.end();
    });
    const { host, output } = createTestHost(this.operator.platform, { platform, ...options.host });
    const exitCode = await Promise.race([killed, runCli(["secure", "push", ...args], host)]);
    this.visible.push(output.stdout, output.stderr);
    return { exitCode, ...output };
  }

  /** Sends a request with the management token to a running agent, and returns the body. */
  async request(request: string, body?: unknown): Promise<string> {
    const server = [...this.machines.values()].find(({ agent }) => agent.isUp)?.agent;
    const token = await this.operator.readManagementToken();
    const response = await server?.call(request, body, token);
    expect(response?.status, response?.body).toBe(200);
    return response?.body ?? "";
  }

  /** Returns the configuration and the executables of all machines, and the operator's files. */
  async readEverything(): Promise<Record<string, string>> {
    const files = await this.operator.readAll();
    for (const [address, machine] of this.machines) {
      const paths = ["/etc", "/usr/bin", "/usr/local/bin"];
      for (const path of paths) {
        for (const { name, kind } of (await machine.platform.disk.list(path)) ?? []) {
          if (kind === "directory") paths.push(`${path}/${name}`);
          else files[`${address}:${path}/${name}`] = await machine.read(`${path}/${name}`);
        }
      }
    }
    return files;
  }

  /** Writes the directory `release`, with an executable and a package that have this label. */
  async writeRelease(label: string, version = VERSION): Promise<void> {
    const { disk } = this.operator.platform;
    const bytes = simExecutable(label, version);
    const names = [`rollcall-${version}-linux-x64`, `rollcall_${version}_amd64.deb`];
    await disk.makeDirectory("release");
    for (const name of names) await disk.replace(`release/${name}`, bytes);
    const lines = names.map((name) => `${sha256Of(bytes)}  ${name}\n`);
    await this.operator.write("release/SHA256SUMS", lines.join(""));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.world[Symbol.asyncDispose]();
  }

  async #ssh(process: SimProcess): Promise<number> {
    const { argv, input } = process;
    const print = (text: string): void => process.print(text);
    this.visible.push(argv.join(" "));
    const address = argv[argv.indexOf("--") + 1]?.replace(/^.*@/, "") ?? "";
    const machine = this.sshErrors.has(address) ? undefined : this.machines.get(address);
    if (machine === undefined) {
      print(this.sshErrors.get(address) ?? `ssh: connect to host ${address}: No route to host\r\n`);
      return 255;
    }
    this.#sshCount += 1;
    this.sshCountMax = Math.max(this.sshCountMax, this.#sshCount);
    print("Welcome to Debian\n");
    return await machine.serve(input, print).finally(() => (this.#sshCount -= 1));
  }

  /** @param onChange is called after each change of a file, a machine or the cluster */
  #platformOf(life: ProcessLifetime, onChange: () => void): Platform {
    const machine = this.operator.platform;
    const own = processPlatform({ life, machine, host: OPERATOR, longJobRate: 0 });
    const { disk, network } = own;
    const counted =
      <Args extends unknown[], T>(act: (...args: Args) => Promise<T>) =>
      (...args: Args): Promise<T> =>
        act(...args).finally(onChange);
    const ended = new Promise<undefined>((resolve) => void life.onEnd(() => resolve(undefined)));

    // `ssh` outlives a killed push, and its input ends.
    async function* untilEnd(input: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
      for (const parts = input[Symbol.asyncIterator](); !life.isOver;) {
        const part = await Promise.race([ended, parts.next()]);
        if (part === undefined || part.done === true) return;
        if (CHANGING_REQUEST.test(Buffer.from(part.value).toString("latin1", 0, 40))) onChange();
        yield part.value;
      }
    }
    return {
      ...own,
      // Each push draws other numbers.
      random: machine.random,
      disk: {
        ...disk,
        replace: counted(disk.replace.bind(disk)),
        append: counted(disk.append.bind(disk)),
        rename: counted(disk.rename.bind(disk)),
      },
      network: {
        ...network,
        connect: async (...args) => {
          const stream = await network.connect(...args);
          const [write, push] = [stream.write.bind(stream), stream.push.bind(stream)];
          let isChanging = false;
          stream.write = ((...rest: Parameters<typeof write>) => {
            isChanging ||= /^(PUT|DELETE) /.test(String(rest[0]));
            return write(...rest);
          }) as typeof write;
          stream.push = (...rest) => {
            if (isChanging) onChange();
            isChanging = false;
            return !life.isOver && push(...rest);
          };
          return stream;
        },
      },
      processes: {
        run: (request) => {
          if (life.isOver) return new Promise(() => {});
          const stdin = untilEnd(request.stdin as AsyncIterable<Uint8Array>);
          return machine.processes.run({ ...request, stdin });
        },
      },
    };
  }
}
