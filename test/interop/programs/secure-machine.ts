/**
 * A machine for the programs of docs/develop/integrations.md, with three servers and a client agent
 * from `rollcall secure init`. It has its own namespaces: its programs reach no other network,
 * create no cgroups, and end together with it. Needs the tags `root-namespaces` and `curl`.
 */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import { parsePage } from "../docs/page-blocks.ts";
import {
  createDirectory,
  eventually,
  Program,
  ROLLCALL,
  run,
  type CommandResult,
} from "../harness/index.ts";
import { fillKeys, SMALL_QUOTA } from "./fill-keys.ts";

const SERVERS = ["127.0.0.2", "127.0.0.3", "127.0.0.4"] as const;
/** The address of the interface `eth0`, which leads nowhere. */
export const ADDRESS = "10.9.0.1";

const NAMESPACES = ["--net", "--mount", "--pid"];
const UNSHARE = ["unshare", ...NAMESPACES, "--fork", "--kill-child", "--mount-proc", "sh", "-ec"];
/** The new `/sys` has no cgroups. Plugins of CNI write to `/run` and `/var/lib/cni`. */
const SETUP = `
mount -t sysfs none /sys; mount -t tmpfs none /run; mkdir -p /var/lib/cni; mount -t tmpfs none /var/lib/cni
ip link set lo up; ip link add eth0 type bridge; ip address add ${ADDRESS}/24 dev eth0; ip link set eth0 up`;

const CERTIFICATE_FLAGS = Object.entries({ cacert: "ca", cert: "certificate", key: "key" }).flatMap(
  ([flag, name]) => [`--${flag}`, `secure/operator/${name}.pem`],
);

const PAGE = parsePage(
  readFileSync(new URL("../../../docs/develop/integrations.md", import.meta.url), "utf8"),
);

export interface ProgramToken {
  readonly secret: string;
  /**
   * Fails if the agents have denied a request of the token, or if it has not used a kind of
   * permission in its policy.
   */
  expectLeastPolicy(): Promise<void>;
}

export class SecureMachine implements AsyncDisposable {
  readonly directory = createDirectory();
  /** The first process of the namespaces. If the test is killed, it ends at its next output. */
  readonly #init = new Program([...UNSHARE, `${SETUP}\nwhile echo ready; do sleep 1; done`]);
  readonly #programs: Program[] = [];
  readonly #agents = new Map<string, Program>();
  #prefix: readonly string[] = [];
  #managementToken = "";

  async boot(): Promise<void> {
    await this.until("the namespaces exist", async () => this.#init.output.includes("ready"));
    const { pid } = this.#init.child;
    const first = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim();
    const path = `PATH=${this.#path("bin")}:${process.env["PATH"]}`;
    const env = ["env", "-i", `--chdir=${this.directory}`, `HOME=${this.directory}`, path];
    this.#prefix = ["nsenter", `--target=${first}`, ...NAMESPACES, ...env, "CHECKPOINT_DISABLE=1"];
    mkdirSync(this.#path("bin"));
    for (const name of ["consul", "rollcall"]) symlinkSync(ROLLCALL, this.#path(`bin/${name}`));
    await this.succeed("consul", "secure", "init", ...SERVERS);
    const environment = readFileSync(this.#path("secure/operator/environment.sh"), "utf8");
    this.#managementToken = /CONSUL_HTTP_TOKEN='(.*)'/.exec(environment)?.[1] ?? "";
    for (const [i, address] of SERVERS.entries()) {
      this.#startAgent(
        `server-${i + 1}`,
        address,
        `performance { raft_multiplier = 3 }\n${SMALL_QUOTA}`,
      );
    }
    const script = `rollcall secure create-tokens
      rollcall secure add-client client; cp -r secure/nodes/client/* secure/client`;
    await this.succeed("sh", "-ec", script);
    this.#startAgent("client", "127.0.0.1", "");
    await this.until("the client is in the catalog", () => this.api("catalog/node/client"));
  }

  #startAgent(name: string, address: string, settings: string): void {
    const file = `secure/${name}/agent.hcl`;
    const written = readFileSync(this.#path(file), "utf8");
    const moved = written.replaceAll("/var/lib/rollcall", `/run/${name}`);
    this.write(file, moved.replaceAll("/etc/rollcall.d", this.#path(`secure/${name}`)));
    const flags = [`-config-dir=secure/${name}`, `-bind=${address}`];
    const hcl = [this.readPage("tls-only.hcl"), settings, 'retry_interval = "1s"'].join("\n");
    const argv = ["consul", "agent", ...flags, `-client=${address}`, `-hcl=${hcl}`];
    this.#agents.set(address, this.start(name, ...argv));
  }

  /** Returns a file of the page, with the paths of this machine. */
  readPage(name: string, token?: ProgramToken): string {
    const block = PAGE.find((one) => one.kind === "file" && one.name === name);
    if (block?.kind !== "file") throw new Error(`docs/develop/integrations.md has no file ${name}`);
    return block.text
      .replaceAll("/etc/rollcall-cli", this.#path("secure/operator"))
      .replace("<SecretID>", token?.secret ?? "");
  }

  write(name: string, text: string): void {
    mkdirSync(dirname(this.#path(name)), { recursive: true });
    writeFileSync(this.#path(name), text);
  }

  run(...argv: readonly string[]): Promise<CommandResult> {
    return run([...this.#prefix, ...argv]);
  }

  /**
   * Returns the output of a command.
   *
   * @throws {Error} if it fails
   */
  async succeed(...argv: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...argv);
    if (code !== 0) throw new Error(`${argv.join(" ")}: ${stdout}${stderr}`);
    return stdout;
  }

  /** @param name for `signal` */
  start(name: string, ...argv: readonly string[]): Program {
    // The name of the shell becomes that of the log in PROGRAM_LOGS.
    const withPid = ["sh", "-c", `echo $$ >/run/${name}.pid; exec "$@"`, `-node=${name}`];
    const program = new Program([...this.#prefix, ...withPid, ...argv]);
    this.#programs.push(program);
    return program;
  }

  async signal(name: string, signal: "KILL" | "TERM" | "STOP" | "CONT"): Promise<void> {
    await this.succeed("sh", "-c", `kill -${signal} $(cat /run/${name}.pid)`);
  }

  /** Kills the leader of the servers, and waits for the next one. */
  async replaceLeader(): Promise<void> {
    const leader = await this.api<string>("status/leader");
    const index = SERVERS.findIndex((address) => leader === `${address}:8300`);
    await this.signal(`server-${index + 1}`, "KILL");
    const isReplaced = async () => !["", leader].includes(await this.api("status/leader"));
    await this.until("another server leads", isReplaced);
  }

  /** Returns the status and the body of a response; the status is 000 without one. */
  async request(url: string, ...flags: readonly string[]): Promise<string> {
    const { stdout } = await this.run("curl", "-s", "-m60", "-w%{http_code}", ...flags, url);
    return `${stdout.slice(-3)} ${stdout.slice(0, -3)}`;
  }

  /**
   * Sends a request with the management token to the client agent; with a body, a PUT.
   *
   * @throws {Error} if it fails
   */
  async api<T>(path: string, body?: object | string): Promise<T> {
    const text = typeof body === "object" ? JSON.stringify(body) : body;
    const response = await this.#send(path, this.#managementToken, text);
    if (!response.startsWith("200")) throw new Error(`${path}: ${response}`);
    return JSON.parse(response.slice(4) || "null") as T;
  }

  #send(path: string, token: string, body: string | undefined): Promise<string> {
    return this.request(
      `https://127.0.0.1:8501/v1/${path}`,
      ...CERTIFICATE_FLAGS,
      `-HX-Consul-Token:${token}`,
      ...(body === undefined ? [] : ["-XPUT", "--data-raw", body]),
    );
  }

  fillKeys(): ReturnType<typeof fillKeys> {
    return fillKeys({
      putAsRoot: (path, body) => this.api(path, body),
      put: (path, token, body) => this.#send(path, token, body),
    });
  }

  /** Waits until `read` returns the expected text; without one, any true value. */
  async until(description: string, read: () => Promise<unknown>, expected?: string): Promise<void> {
    const isExpected = (value: unknown) =>
      expected === undefined ? Boolean(value) : value === expected;
    const readSlowly = () => new Promise((resolve) => setTimeout(resolve, 150)).then(read);
    await eventually(description, readSlowly, isExpected);
  }

  /** Creates a token with the file `NAME-policy.hcl` of the page. */
  async createToken(Name: string): Promise<ProgramToken> {
    const Rules = this.readPage(`${Name}-policy.hcl`);
    await this.api("acl/policy", { Name, Rules });
    const token = await this.api<Record<"AccessorID" | "SecretID", string>>("acl/token", {
      Policies: [{ Name }],
    });
    const record = () => this.api<{ Rules: string }>(`acl/record/${token.AccessorID}?for=10m`, "");
    await record();
    const expectLeastPolicy = async (): Promise<void> => {
      const lines = [...this.#agents.values()].flatMap(({ output }) => output.split("\n"));
      const denied = lines.filter((line) => line.includes("Permission denied"));
      expect(denied.filter((line) => line.includes(token.AccessorID))).toEqual([]);
      expect(kindsOf((await record()).Rules), Name).toEqual(expect.arrayContaining(kindsOf(Rules)));
    };
    return { secret: token.SecretID, expectLeastPolicy };
  }

  #path(name: string): string {
    return join(this.directory, name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#init, ...this.#programs].map((program) => program.kill("SIGKILL")));
  }
}

/** Returns the resource and the access of each rule, such as `key:write`. */
const kindsOf = (rules: string): string[] =>
  [...rules.matchAll(/^([a-z]+).*?= "(read|write)"/gm)].map(
    ([, name, access]) => `${name}:${access}`,
  );
