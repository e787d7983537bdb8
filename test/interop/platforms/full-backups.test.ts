/**
 * Servers in cgroups with little memory, filled to their quota with values that cannot be
 * compressed, save and restore their state. The commands run in the cgroup of an agent, as with
 * `docker exec`. The test prints the peaks of memory.
 *
 * @module-tag root-namespaces
 * @module-tag cgroups
 * @module-tag nightly
 */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { request, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import type { BackupStatus } from "../../../src/model/index.ts";
import { eventually, ROLLCALL, type Program } from "../harness/index.ts";
import { parseLayout, Starter, type Place } from "../harness/starter.ts";
import { Box } from "./box.ts";

const VALUE_BYTES = 100_000;
const MINUTE_MS = 60_000;
const CGROUPS = "cd /sys/fs/cgroup; [ ! -d memory ] || cd memory";

/**
 * An agent in a cgroup of its own. Its API is a socket in the home of the box, which the test
 * reaches from outside.
 */
class LimitedAgent {
  readonly name: string;
  readonly address: string;
  readonly #box: Box;
  readonly #settings: object;
  #program: Program | undefined;

  constructor(box: Box, { name, address, settings }: Place) {
    this.name = name;
    this.address = address;
    this.#box = box;
    this.#settings = settings;
  }

  get #socket(): string {
    return join(this.#box.home, `${this.name}.sock`);
  }

  /** A line of bash that moves its shell into the cgroup. */
  get #enter(): string {
    return `${CGROUPS}; echo $$ >${this.name}/cgroup.procs; cd`;
  }

  async start(mebibytes: number, settings: object): Promise<this> {
    const { name, address } = this;
    await this.#box.output(`${CGROUPS}; mkdir ${name}; cd ${name}
      for file in memory.max memory.limit_in_bytes memory.memsw.limit_in_bytes; do
        [ ! -e $file ] || echo ${mebibytes}M >$file
      done
      [ ! -e memory.swap.max ] || echo 0 >memory.swap.max`);
    const addresses = { http: `unix://${this.#socket}` };
    const config = { node_name: name, data_dir: name, bind_addr: address, client_addr: address };
    const file = `${name}.json`;
    writeFileSync(
      join(this.#box.home, file),
      JSON.stringify({ ...config, addresses, ...this.#settings, ...settings }),
    );
    const script = `${this.#enter}; echo $$ >${name}.pid; exec ${ROLLCALL} agent -config-file=${file}`;
    this.#program = this.#box.startProgram(["bash", "-ec", script]);
    await eventually(`${name} answers`, () => this.send("GET", "catalog/nodes"), isOk);
    return this;
  }

  kill(signal: NodeJS.Signals): Promise<string> {
    return this.#box.output(`kill -s ${signal} $(<${this.name}.pid)`);
  }

  async send(method: string, path: string, body?: Uint8Array) {
    const sent = request({ socketPath: this.#socket, method, path: `/v1/${path}`, agent: false });
    const [response] = (await once(sent.end(body), "response")) as [IncomingMessage];
    return { status: response.statusCode, body: await buffer(response) };
  }

  async json<T>(path: string): Promise<T> {
    return JSON.parse((await this.send("GET", path)).body.toString()) as T;
  }

  /** Runs a script in the cgroup, in which the command `rollcall` uses this agent. */
  run(script: string): Promise<string> {
    return this.#box.output(`${this.#enter}
      rollcall() { CONSUL_HTTP_ADDR=unix://${this.#socket} ${ROLLCALL} "$@"; }
      ${script}`);
  }

  /**
   * Expects that the kernel has killed nothing, and that the agent has refused nothing. Prints the
   * peak since the last call.
   */
  async expectUnharmed(step: string): Promise<void> {
    const name = this.name;
    const kills = `${CGROUPS}; cd ${name}; grep -hs '^oom_kill ' memory.events memory.oom_control || true`;
    expect(await this.#box.output(kills), `${name}: ${step}`).toBe("oom_kill 0");
    expect(this.#program?.output.match(/.*Memory is nearly full.*/)?.[0]).toBeUndefined();
    const peak = await this.#box.output(`cd /proc/$(<${name}.pid)
      awk '/VmHWM/ { print int($2 / 1024) }' status; echo 5 >clear_refs`);
    console.log(`${name}, ${step}: at most ${peak} MiB resident, including the program's file`);
  }
}

/** Agents with the same memory limit, at 127.0.0.`firstHost` and the following addresses. */
class LimitedCluster extends Starter<LimitedAgent> {
  readonly #options: { box: Box; mebibytes: number; firstHost: number };

  constructor(box: Box, mebibytes: number, firstHost: number) {
    super();
    this.#options = { box, mebibytes, firstHost };
  }

  /** Starts one agent. The first server leads, and later agents join it. */
  start(name: string, settings: object = {}): Promise<LimitedAgent> {
    const { mebibytes, firstHost } = this.#options;
    const addressOf = (number: number) => `127.0.0.${firstHost + number - 1}`;
    const bootstrapCount = this.servers.length === 0 ? 1 : 0;
    this.add(parseLayout(`${name}-${mebibytes}`), { addressOf, bootstrapCount });
    return this.agent(`${name}-${mebibytes}`).start(mebibytes, settings);
  }

  protected create(place: Place): LimitedAgent {
    return new LimitedAgent(this.#options.box, place);
  }
}

const isOk = ({ status }: { readonly status: number | undefined }): boolean => status === 200;
const digestOf = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

/** Writes keys until the status is 507. Returns the digests of their values. */
async function fill(server: LimitedAgent): Promise<readonly string[]> {
  const digests: string[] = [];
  for (;;) {
    const value = randomBytes(VALUE_BYTES);
    const { status } = await server.send("PUT", `kv/data/${digests.length}`, value);
    if (status === 507) return digests;
    expect(status).toBe(200);
    digests.push(digestOf(value));
  }
}

async function expectValues(server: LimitedAgent, digests: readonly string[]): Promise<void> {
  for (const [at, digest] of digests.entries()) {
    expect(digestOf((await server.send("GET", `kv/data/${at}?raw&stale`)).body)).toBe(digest);
  }
}

/** Repeats a request while `work` runs, and expects the status 200 each time. */
async function whileAnswering<T>(ask: () => ReturnType<LimitedAgent["send"]>, work: Promise<T>) {
  const ended = work.then(
    () => true,
    () => true,
  );
  do {
    const { status, body } = await ask();
    expect(status, body.toString()).toBe(200);
  } while (!(await Promise.race([ended, sleep(100, false)])));
  return work;
}

test.for([256, 1024])(
  "a full server with %i MiB makes three backups, and servers of the same size restore one",
  { timeout: 18 * MINUTE_MS },
  async (mebibytes) => {
    await using box = await Box.start();
    const original = new LimitedCluster(box, mebibytes, 1);
    const backup = { path: join(box.home, "backups"), interval: "1m", retain: 2 };
    const source = await original.start("source", { backup });
    const write = () => source.send("PUT", "kv/probe", randomBytes(8));
    await write();
    const digests = await fill(source);
    // The quota is about a fifth of the cgroup's memory.
    expect((digests.length * VALUE_BYTES) / (mebibytes * 2 ** 20)).toBeCloseTo(0.18, 1);
    await source.expectUnharmed(`${digests.length} values written`);

    const [{ ModifyIndex: fullIndex }] = await source.json<[{ ModifyIndex: number }]>(
      `kv/data/${digests.length - 1}`,
    );
    const made = new Set<string>();
    const countBackups = async (): Promise<number> => {
      const { Index, Newest } = await source.json<BackupStatus>("operator/backup");
      return (Index >= fullIndex ? made.add(Newest) : made).size;
    };
    const backingUp = eventually("three backups", countBackups, (n) => n === 3, 12 * MINUTE_MS);
    try {
      await whileAnswering(write, backingUp);
    } finally {
      await source.expectUnharmed("three backups");
    }
    // The schedule continues, and deletes old backups.
    await box.output(`mkdir kept; ln backups/${[...made].at(-1)} kept/`);

    const verified = await whileAnswering(write, source.run("rollcall backup verify -from=kept"));
    expect(verified).toContain(`${digests.length + 1} keys`);
    const client = await original.start("client");
    const saving = client.run("rollcall snapshot save a.snap; rollcall snapshot inspect a.snap");
    expect(await whileAnswering(write, saving)).toMatch(RegExp(`KVS +${digests.length + 1} `));
    for (const agent of [source, client]) await agent.expectUnharmed("verify and save");
    await original[Symbol.asyncDispose]();

    const restored = new LimitedCluster(box, mebibytes, 3);
    const leader = await restored.start("leader");
    const follower = await restored.start("follower");
    const restore = async (step: string, work: Promise<unknown>): Promise<void> => {
      await whileAnswering(() => leader.send("GET", "catalog/nodes?stale"), work);
      const marker = randomBytes(8);
      expect(await leader.send("PUT", "kv/probe", marker)).toMatchObject({ status: 200 });
      const read = () => follower.send("GET", "kv/probe?raw&stale");
      await eventually("the follower is current", read, ({ body }) => body.equals(marker));
      for (const server of [leader, follower]) {
        await server.expectUnharmed(step);
        await expectValues(server, digests);
      }
    };
    await restore("restore when empty", follower.run("rollcall backup restore -from=kept"));
    const truncated = leader.run("head -c -2000 a.snap | rollcall snapshot restore /dev/stdin");
    await restore("failed restore", expect(truncated).rejects.toThrow("unexpected EOF"));
    await restore("restore when full", leader.run("rollcall snapshot restore a.snap"));
  },
);
