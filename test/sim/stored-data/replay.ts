/**
 * Repeats the transcript of a golden file with today's code. The simulated machine has the recorded
 * files, addresses and time, so no certificate, cache or history is ever too old for the test.
 */
import { dirname, join, relative } from "node:path";
import { expect } from "vitest";
import { simWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import { runCli, type Child, type ChildEnd, type ChildRequest } from "../../../src/cli/index.ts";
import { COMMANDS } from "../../../src/cli/registry.ts";
import { createTestHost } from "../../../src/cli/testkit.ts";
import { readStream } from "../../../src/http/testkit.ts";
import type { SimPlatform } from "../../../src/platform/sim/index.ts";
import { parseStateRecords, type GoldenFile, type Step } from "./golden-file.ts";

type StepOf<K> = Extract<Step, { kind: K }>;

/** The virtual time within which a request must return the recorded result. */
const PATIENCE_MS = 60_000;
const POLL_MS = 500;

export async function writeFiles({ disk }: SimPlatform, { root, files }: GoldenFile) {
  for (const [name, content] of Object.entries(files)) {
    await disk.makeDirectory(dirname(join(root, name)));
    await disk.replace(join(root, name), Buffer.from(content, "base64"));
  }
}

export class Replay implements AsyncDisposable {
  /** The paths of the files that were read, below the golden file's root. */
  readonly readPaths = new Set<string>();
  readonly #golden: GoldenFile;
  readonly #world = simWorld("golden");
  readonly #agents = new Map<string, SimAgent>();
  readonly #outputs: { readonly stderr: string }[] = [];
  readonly #stops: (() => Promise<unknown>)[] = [];

  constructor(golden: GoldenFile) {
    this.#golden = golden;
    // Without an agent, `rollcall run` uses its saved settings only under their hostname.
    const state = Object.entries(golden.files).find(([path]) => path.startsWith("state/run-"));
    const hostname = /"hostname":"(.*?)"/.exec(atob(state?.[1] ?? ""))?.[1];
    if (hostname !== undefined) Object.assign(this.#world.host, { hostname });
  }

  /** The paths of all files that exist now, below the golden file's root. */
  get paths(): readonly string[] {
    const { root } = this.#golden;
    return [...this.#world.disk.filesBelow(root).keys()].map((path) => relative(root, path));
  }

  /** The warnings and errors of all agents and commands. */
  get warnings(): readonly string[] {
    const lines = [
      ...this.#world.agents.flatMap((agent) => agent.lines),
      ...this.#outputs.flatMap(({ stderr }) => stderr.split("\n")),
    ];
    return lines.filter((line) => /\[(WARN|ERROR)\]|Warning|Error/.test(line));
  }

  /** @throws if a step has another result than the recorded one */
  async run(): Promise<void> {
    const { clock } = this.#world;
    // Otherwise, the speed of the machine decides how much virtual time a command's import takes.
    await Promise.all(Object.values(COMMANDS).map((row) => row.load()));
    await clock.until(writeFiles(this.#world, this.#golden));
    clock.jumpWall(this.#golden.wallMs - clock.wallMs());
    this.#trackReads();
    for (const name of ["chown", "chmod"]) this.#world.processes.register(name, () => 0);

    for (const step of this.#golden.steps) {
      if (step.kind === "agent") await this.#startAgent(step);
      else if (step.kind === "request") await this.#request(step);
      else if (step.kind === "command") await this.#command(step);
      else if (step.kind === "state") await this.#compareState(step);
      else if (step.kind === "connect") await this.#connect(step);
      else this.#stops.push(this.#startCommand(step.args).stop);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const stop of this.#stops) await this.#world.clock.until(stop());
    await this.#world[Symbol.asyncDispose]();
  }

  #trackReads(): void {
    const { disk } = this.#world;
    const [read, open] = [disk.read.bind(disk), disk.open.bind(disk)];
    const note = (path: string): string => {
      this.readPaths.add(relative(this.#golden.root, path));
      return path;
    };
    disk.read = (path) => read(note(path));
    disk.open = (path, options) => open(note(path), options);
  }

  async #startAgent({ host, args }: StepOf<"agent">): Promise<void> {
    const world = this.#world;
    const platform = { ...world.machine(host, host), disk: world.disk };
    const agent = await world.startAlone(host, { host, platform, argvOf: () => args });
    this.#agents.set(host, agent);
  }

  async #request({ host, request, token, status, body }: StepOf<"request">): Promise<void> {
    const { clock } = this.#world;
    const agent = this.#agents.get(host) ?? expect.unreachable(`no agent runs at ${host}`);
    for (const end = clock.now() + PATIENCE_MS; ; await clock.run(POLL_MS)) {
      const response = await agent.call(request, undefined, token);
      try {
        expect(response.status, `${request}: ${response.body.slice(0, 200)}`).toBe(status);
        const json = Buffer.from(response.body, "latin1").toString();
        // Responses may gain fields. Lists must have the same length, except that the gaps of the
        // history may name new kinds of changes.
        const isRecorded = (kind: unknown) => JSON.stringify(body).includes(JSON.stringify(kind));
        const revive = (name: string, value: unknown): unknown =>
          name === "Kinds" && Array.isArray(value) ? value.filter(isRecorded) : value;
        if (body === null) return;
        expect({ body: JSON.parse(json, revive) }, request).toMatchObject({ body });
        return;
      } catch (error) {
        if (clock.now() > end) throw error;
      }
    }
  }

  async #command({ args, code, stdout, stdin }: Omit<StepOf<"command">, "kind">): Promise<string> {
    const { output, ended } = this.#startCommand(args, stdin);
    const exitCode = await this.#world.clock.until(ended, PATIENCE_MS).catch(() => "still running");
    const description = `rollcall ${args.join(" ")}\n${output.stderr}`;
    expect(exitCode, description).toBe(code);
    if (stdout !== undefined) expect(output.stdout, description).toContain(stdout);
    return output.stdout;
  }

  async #compareState({ host, token, records }: StepOf<"state">): Promise<void> {
    const connection = [`-http-addr=${host}:8500`, `-token=${token}`];
    await this.#command({ args: ["snapshot", "save", ...connection, "/state.snap"], code: 0 });
    const lines = await this.#command({ args: ["snapshot", "decode", "/state.snap"], code: 0 });
    const found = parseStateRecords(lines);
    const missing = records.filter((record) => !found.some((one) => includes(one, record)));
    expect(missing, "the records that the state lacks").toEqual([]);
  }

  async #connect({ port, reaches }: StepOf<"connect">): Promise<void> {
    const { clock, network } = this.#world;
    await using listeners = new AsyncDisposableStack();
    for (const address of reaches) {
      const { hostname: host, port: ownPort } = new URL(`tcp://${address}`);
      const local = { host, port: Number(ownPort) };
      listeners.use(await network.listen(local, (stream) => stream.end(address)));
    }

    const reached = new Set<string>();
    const { signal } = new AbortController();
    for (const end = clock.now() + PATIENCE_MS; clock.now() < end; await clock.run(POLL_MS)) {
      const calling = network.connect({ host: "127.0.0.1", port }, { signal }).then(readStream);
      const reply = await clock.until(calling.catch(() => ""));
      if (reply !== "") reached.add(reply);
      if (reached.size === reaches.length) break;
    }
    expect(reached, `the instances behind port ${port}`).toEqual(new Set(reaches));
  }

  #startCommand(args: readonly string[], stdin = "") {
    const handlers = new Map<string, () => void>();
    const { host, output } = createTestHost(this.#world, {
      onSignal: (name, fire) => {
        handlers.set(name, fire);
        return { [Symbol.dispose]: () => void handlers.delete(name) };
      },
      readStdin: () => Promise.resolve(Buffer.from(stdin)),
      startChild: async (request) => startApp(request, (text) => (output.stdout += text)),
    });
    this.#outputs.push(output);
    const ended = runCli(args, host);
    const stop = (): Promise<number> => {
      handlers.get("SIGTERM")?.();
      return ended;
    };
    return { output, ended, stop };
  }
}

/** Imitates `printenv` and `echo`. Any other app runs until it gets a signal. */
function startApp({ argv: [program, ...names], env }: ChildRequest, print: (text: string) => void) {
  let resolve: (end: ChildEnd) => void = () => {};
  const ended = new Promise<ChildEnd>((onEnd) => (resolve = onEnd));
  if (program === "printenv") {
    for (const name of names) if (name in env) print(`${env[name]}\n`);
    resolve({ kind: "exit", code: names.every((name) => name in env) ? 0 : 1 });
  }
  if (program === "echo") {
    print(`${names.join(" ")}\n`);
    resolve({ kind: "exit", code: 0 });
  }
  const kill = (signal: string): void => resolve({ kind: "signal", signal });
  return { pid: 2, ended, kill, write() {}, endInput() {}, unref() {} } satisfies Child;
}

/** Whether `found` equals `recorded`, apart from the fields that it has gained. */
function includes(found: unknown, recorded: unknown): boolean {
  if (typeof recorded !== "object" || recorded === null) return found === recorded;
  if (typeof found !== "object" || found === null) return false;
  if (Array.isArray(recorded) && recorded.length !== (found as unknown[]).length) return false;
  return Object.entries(recorded).every(([name, part]) => includes(Reflect.get(found, name), part));
}
