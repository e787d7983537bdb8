/**
 * Runs a release's program to make one golden file. A scene first lets the program store its files.
 * After `freeze`, each action and its result become a step of the transcript.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { join, relative } from "node:path";
import { text } from "node:stream/consumers";
import {
  parseStateRecords,
  type GoldenFile,
  type StateRecord,
  type Step,
} from "../../sim/stored-data/golden-file.ts";
import { createDirectory, eventually, http, Program, run } from "../harness/index.ts";

export const TOKEN = "11111111-2222-3333-4444-555555555555";

/** The addresses of the agents in all scenes, so record only one scene at a time. */
export const HOSTS = ["127.0.65.11", "127.0.65.12", "127.0.65.13", "127.0.65.14"] as const;
/** Keeps all output of a command. */
export const ALL = /.*/s;
/** A step that takes longer than this has failed. */
const DEADLINE_MS = 30_000;

interface ReadOptions<T> {
  readonly token?: string;
  /** Default: 200. */
  readonly status?: number;
  /** The request is repeated until its result passes this test. */
  readonly until?: (body: T) => boolean;
  /** The names of the fields that differ between two runs, at any depth. */
  readonly omit?: readonly string[];
}

export class Recording implements AsyncDisposable {
  readonly root = createDirectory();
  /** The management token of requests. */
  token = TOKEN;
  readonly program: string;
  readonly #running: Program[] = [];
  #frozen: Omit<GoldenFile, "steps"> | undefined;
  #steps: Step[] = [];

  constructor(program: string) {
    this.program = program;
  }

  get goldenFile(): GoldenFile {
    assert(this.#frozen !== undefined, "the scene has not called freeze");
    return { ...this.#frozen, steps: this.#steps };
  }

  path(...names: readonly string[]): string {
    return join(this.root, ...names);
  }

  /** Starts an agent whose data directory has its name. */
  startAgent(name: string, host: string, ...flags: readonly string[]): Program {
    const addresses = [`-bind=${host}`, `-client=${host}`, "-retry-interval=1s"];
    const args = [`-node=${name}`, `-data-dir=${this.path(name)}`, ...addresses, ...flags];
    this.#steps.push({ kind: "agent", host, args });
    return this.#spawn("agent", ...args);
  }

  startCommand(...args: readonly string[]): Program {
    this.#steps.push({ kind: "background", args });
    return this.#spawn(...args);
  }

  /** Kills all programs, takes the files as they are, and begins the transcript. */
  async freeze(): Promise<void> {
    await this.#killAll();
    const files = readdirSync(this.root, { recursive: true, withFileTypes: true })
      // The lock of a data directory names this machine.
      .filter((entry) => entry.isFile() && !entry.parentPath.endsWith("agent.lock"))
      .map((entry) => join(entry.parentPath, entry.name))
      .toSorted()
      .map((path) => [relative(this.root, path), readFileSync(path, "base64")] as const);
    this.#frozen = { wallMs: Date.now(), root: this.root, files: Object.fromEntries(files) };
    this.#steps = [];
  }

  /** Sends a request such as `PUT kv/a`, which is no step of the transcript. */
  async send<T>(host: string, request: string, json?: unknown, token = this.token): Promise<T> {
    const { status, body } = await sendRequest(host, request, token, json);
    assert.equal(status, 200, `${request}: ${JSON.stringify(body)}`);
    return body as T;
  }

  /** Repeats a request until its result passes a test. That is no step of the transcript. */
  waitFor<T>(host: string, request: string, isExpected: (body: T) => boolean = () => true) {
    return eventually(request, () => this.send<T>(host, request), isExpected, DEADLINE_MS);
  }

  /** Records a request such as `GET kv/a`. */
  async request<T>(host: string, request: string, options: ReadOptions<T> = {}): Promise<T> {
    const { token = this.token, status = 200, until = () => true, omit = [] } = options;
    const { body } = await eventually(
      request,
      () => sendRequest(host, request, token),
      (response) => response.status === status && until(response.body as T),
      DEADLINE_MS,
    );
    this.#steps.push({
      kind: "request",
      host,
      request: request.replace(" ", " /v1/"),
      token,
      status,
      body: withoutFields(body, omit),
    });
    return body as T;
  }

  /**
   * Records a command. Sentences may be reworded later, so `keep` should only select data.
   *
   * @param options.keep matches the part of the output that belongs to the transcript
   */
  async command(
    args: readonly string[],
    { code = 0, keep = /^/, stdin = "" } = {},
  ): Promise<string> {
    const { stdout, ...result } = await run(
      ["env", `--chdir=${this.root}`, this.program, ...args],
      stdin,
    );
    const kept = keep.exec(stdout)?.[0];
    const description = `${args.join(" ")}\n${stdout}${result.stderr}`;
    assert(result.code === code && kept !== undefined, description);
    this.#steps.push({ kind: "command", args, code, stdout: kept, ...(stdin !== "" && { stdin }) });
    return stdout;
  }

  /** Records the whole state of a server, except for the records that a start changes. */
  async state(host: string, isChanged: (record: StateRecord) => boolean): Promise<void> {
    const [{ token }, path] = [this, join(createDirectory(), "state.snap")];
    const connection = [`-http-addr=${host}:8500`, `-token=${token}`];
    await run([this.program, "snapshot", "save", ...connection, path]);
    const { stdout } = await run([this.program, "snapshot", "decode", path]);
    const records = parseStateRecords(stdout).filter((record) => !isChanged(record));
    this.#steps.push({ kind: "state", host, token, records });
  }

  /** Records that a local port leads to each of these `host:port` addresses. */
  async connect(port: number, reaches: readonly string[]): Promise<void> {
    const servers: Server[] = reaches.map((address) => {
      const url = new URL(`tcp://${address}`);
      return createServer((socket) => socket.end(address)).listen(Number(url.port), url.hostname);
    });
    await Promise.all(servers.map((server) => once(server, "listening")));
    const missing = new Set(reaches);
    const call = async () => missing.delete(await text(connect(port, "127.0.0.1")));
    await eventually(`port ${port} reaches all instances`, call, () => missing.size === 0);
    for (const server of servers) server.close();
    this.#steps.push({ kind: "connect", port, reaches });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#killAll();
  }

  #spawn(...args: readonly string[]): Program {
    const program = new Program([this.program, ...args]);
    this.#running.push(program);
    return program;
  }

  async #killAll(): Promise<void> {
    await Promise.all(this.#running.splice(0).map((program) => program.kill("SIGKILL")));
  }
}

async function sendRequest(host: string, request: string, token: string, json?: unknown) {
  const [method = "", path = ""] = request.split(" ");
  const response = await http(host, `/v1/${path}`, {
    method,
    headers: { "X-Consul-Token": token },
    ...(json !== undefined && { body: JSON.stringify(json) }),
  });
  const isJson = response.status === 200 && response.body !== "";
  return { status: response.status, body: isJson ? response.json() : null };
}

const withoutFields = (value: unknown, names: readonly string[]): unknown =>
  JSON.parse(JSON.stringify(value, (name, part) => (names.includes(name) ? undefined : part)));
