/**
 * A simulated machine for `push`: the real code that answers requests, and a real agent, behind
 * stand-ins for the remote shell, systemd and the other programs.
 */
import { dirname } from "node:path/posix";
import type { SimAgent, SimWorld } from "../../../agent/simulation/world.testkit.ts";
import { loadConfig } from "../../../config/index.ts";
import { messageOf } from "../../../errors/index.ts";
import { VERSION } from "../../../model/index.ts";
import { noLogger, type Network } from "../../../platform/index.ts";
import type { SimPlatform } from "../../../platform/sim/index.ts";
import { openReloadSocket } from "../../agent/reload-socket.ts";
import { COMMANDS } from "../../registry.ts";
import { runCli } from "../../run-cli.ts";
import { createTestHost } from "../../testkit.ts";
import { RELOAD_SOCKET } from "./agent-unit.ts";
import { sha256Of } from "./machine-connection.ts";
import {
  MARKER,
  PACKAGED_EXECUTABLE,
  STANDALONE_EXECUTABLE,
  UPLOAD_DIRECTORY,
  UPLOADED_EXECUTABLE,
} from "./remote-command.ts";
import { servePush } from "./serve-push.ts";
import { UNIT_PATH } from "./set-up-service.ts";

// Loading a command takes real time, during which virtual time would run out.
await COMMANDS["validate"]?.load();

const PID = 812;
const CONFIG_FLAG = "-config-dir=/etc/rollcall.d";

/**
 * Returns the bytes of an executable, which also serve as those of its package. The label `3.0.0`
 * stands for that release, which answers no requests and has no plan socket.
 */
export const simExecutable = (
  label = "new",
  version = label === "3.0.0" ? label : VERSION,
): Uint8Array => Buffer.from(`${version} ${label}`);

const isOld = (executable: string): boolean => executable.endsWith(" 3.0.0");

export class SimMachine {
  readonly platform: SimPlatform;
  readonly agent: SimAgent;
  /** The command line of each program that has run. */
  readonly programs: string[] = [];
  /** Returns whether a start fails, given the text of the executable. */
  failsStart: (executable: string) => boolean | Promise<boolean> = () => false;
  isEnabled = false;
  /** The flag that systemd reports for the unit's command. */
  unitFlag = CONFIG_FLAG;
  readonly #format: "deb" | "rpm" | undefined;
  readonly #path: string;
  #isLocked = false;
  #hasUser = false;
  #hasUnit = false;
  #sockets: AsyncDisposable | undefined;

  constructor(world: SimWorld, address: string, format?: "deb" | "rpm") {
    const machine = world.machine(address, "machine", `machine ${world.agents.length + 1}`);
    this.platform = { ...machine, network: withOwnSockets(machine.network, world.agents.length) };
    this.#format = format;
    this.#path = format === undefined ? STANDALONE_EXECUTABLE : PACKAGED_EXECUTABLE;
    this.platform.host.setEnv("ROLLCALL_RELOAD_SOCKET", RELOAD_SOCKET);
    this.platform.host.setEnv("ROLLCALL_PACKAGE_FORMAT", format ?? "none");
    const argvOf = () => [CONFIG_FLAG, `-bind=${address}`, `-client=${address}`];
    this.agent = world.add(address, { host: address, platform: machine, argvOf });
    this.#registerPrograms();
  }

  /** Installs Rollcall as an operator would have, without files. */
  async preinstall(executable: Uint8Array): Promise<void> {
    await this.write(this.#path, executable);
    this.#hasUser = this.#hasUnit = true;
  }

  /** Does what `REMOTE_COMMAND` does, and returns its exit code. It fits a simulated `ssh`. */
  async serve(input: AsyncIterable<Uint8Array>, print: (text: string) => void): Promise<number> {
    if (this.#isLocked) {
      print(`${MARKER} refused locked\n`);
      return 1;
    }
    this.#isLocked = true;
    try {
      const installed = await this.read(this.#path);
      const serves = installed === "" || isOld(installed) ? "no" : "yes";
      const [hash, version] =
        installed === "" ? ["none", "none"] : [sha256Of(installed), installed.split(" ")[0]];
      print(`${MARKER} facts x86_64 ${this.#format ?? "none"} ${hash} ${serves} ${version}\n`);

      const parts = input[Symbol.asyncIterator]();
      const start = await readStart(parts);
      if (start === undefined) return 0;
      if (start.upload !== undefined) await this.write(UPLOADED_EXECUTABLE, start.upload);
      else if (serves === "no") return 1;
      await servePush(this.platform, { [Symbol.asyncIterator]: () => parts }, print);
      return 0;
    } finally {
      await this.platform.disk.remove(UPLOADED_EXECUTABLE);
      await this.platform.disk.remove(`${UPLOAD_DIRECTORY}/package`);
      this.#isLocked = false;
    }
  }

  /** Starts the agent, like `systemctl start`. Resolves with whether it runs. */
  async start(): Promise<boolean> {
    const { platform, agent } = this;
    const executable = await this.read(this.#path);
    await this.#sockets?.[Symbol.asyncDispose]();
    if (await this.failsStart(executable)) return false;
    await agent.start();
    if (!agent.isUp) return false;
    await this.write(`/proc/${PID}/exe`, executable);
    if (isOld(executable)) return true;

    const argv = [CONFIG_FLAG, `-bind=${agent.host}`];
    const started = await loadConfig({ argv, platform });
    this.#sockets = await openReloadSocket({ platform, argv }, noLogger, started, {
      reload: async () => undefined,
      ping: () => agent.agent.pingServers(),
    });
    return true;
  }

  /** Returns the text of a file, or "" if it is missing. */
  async read(path: string): Promise<string> {
    return Buffer.from((await this.platform.disk.read(path)) ?? "").toString("utf8");
  }

  async write(path: string, content: Uint8Array | string): Promise<void> {
    await this.platform.disk.makeDirectory(dirname(path));
    await this.platform.disk.replace(path, Buffer.from(content));
  }

  #registerPrograms(): void {
    const copy = async (from = "", to = ""): Promise<void> => this.write(to, await this.read(from));
    const programs: Record<string, (args: readonly string[]) => unknown> = {
      chown: () => this.#requireUser(),
      chmod: () => {},
      sync: () => {},
      getent: () => this.#requireUser(),
      useradd: () => void (this.#hasUser = true),
      install: (args) => (args[0] === "-d" ? undefined : copy(args.at(-2), args.at(-1))),
      dpkg: (args) => copy(args.at(-1), this.#path),
      rpm: (args) => copy(args.at(-1), this.#path),
      journalctl: () => [...this.agent.lines.slice(-30), this.agent.exitMessage ?? ""].join("\n"),
      systemctl: (args) => this.#systemctl(args),
      [this.#path]: (args) => this.#rollcall(args),
      [UPLOADED_EXECUTABLE]: (args) => this.#rollcall(args),
    };
    for (const [name, program] of Object.entries(programs)) {
      this.platform.processes.register(name, async (process) => {
        const { argv } = process;
        this.programs.push(argv.join(" "));
        try {
          const output = await program(argv.slice(1));
          if (typeof output === "string") process.print(output);
          return 0;
        } catch (error) {
          process.print(messageOf(error));
          return 1;
        }
      });
    }
  }

  #requireUser(): void {
    if (!this.#hasUser) throw new Error("invalid group");
  }

  async #rollcall(args: readonly string[]): Promise<string> {
    const { host, output } = createTestHost(this.platform);
    if ((await runCli(args, host)) !== 0) throw new Error(output.stderr);
    return output.stderr;
  }

  async #systemctl(args: readonly string[]): Promise<string | undefined> {
    const { agent } = this;
    const [verb] = args;
    if (verb === "daemon-reload") this.#hasUnit ||= (await this.read(UNIT_PATH)) !== "";
    if (args.at(-1) !== "rollcall.service") return undefined;
    if (verb === "show") {
      return `ActiveState=${agent.isUp ? "active" : "failed"}
MainPID=${agent.isUp ? PID : 0}
ExecStart=${this.#hasUnit ? `${this.#path} agent ${this.unitFlag}` : ""}
RestartKillSignal=12`;
    }

    if (!this.#hasUnit) throw new Error("Unit rollcall.service not found.");
    if (verb === "enable" || verb === "disable") this.isEnabled = verb === "enable";
    if (verb === "reload") await agent.agent.reload();
    if (verb === "stop" || verb === "disable") {
      await (agent.isUp && !agent.agent.config.server ? agent.leave() : agent.terminate());
    }
    if (verb === "restart") {
      await agent.terminate();
      if (!(await this.start())) throw new Error("Job for rollcall.service failed.");
    }
    return undefined;
  }
}

/** Reads the line that selects the executable, and the upload. The operator then waits. */
async function readStart(parts: AsyncIterator<Uint8Array>) {
  for (let bytes = Buffer.alloc(0); ;) {
    const part = await parts.next();
    if (part.done === true) return undefined;
    bytes = Buffer.concat([bytes, part.value]);
    const end = bytes.indexOf("\n") + 1;
    const [source, , size] = bytes.toString("utf8", 0, end).trim().split(" ");
    if (source === "installed") return { upload: undefined };
    if (end > 0 && bytes.length >= end + Number(size)) return { upload: bytes.subarray(end) };
  }
}

/** The simulated network has one set of socket paths for all machines. */
function withOwnSockets<Own extends Network>(network: Own, number: number): Own {
  const own = <Address extends object>(address: Address): Address =>
    "path" in address ? { ...address, path: `/${number}${String(address.path)}` } : address;
  const overrides: Pick<Network, "listen" | "connect"> = {
    listen: (local, accept) => network.listen(own(local), accept),
    connect: (remote, options) => network.connect(own(remote), options),
  };
  return new Proxy(network, {
    get: (target, name) => {
      const value: unknown = Reflect.get(overrides, name) ?? Reflect.get(target, name);
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
  });
}
