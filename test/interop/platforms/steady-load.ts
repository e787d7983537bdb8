/** Apps that use a cluster while its operator changes it, and what they may expect. */
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { eventually } from "../harness/index.ts";
import type { Operator } from "./operator.ts";

const SCRIPT = fileURLToPath(new URL("steady-load.py", import.meta.url));
const REQUESTS = ["write", "look_up", "call"] as const;
const READ_SESSION = "api kv/jobs/report/.lock?consistent | jq -er '.[0].Session'";

/**
 * The service `web` runs on each client's machine. The first of them also writes keys, looks `web`
 * up, calls it through a local port, and holds a lock. systemd restarts none of these apps.
 */
export class SteadyLoad {
  readonly #operator: Operator;
  readonly #host: string;
  readonly #session: string;

  private constructor(operator: Operator, host: string, session: string) {
    this.#operator = operator;
    this.#host = host;
    this.#session = session;
  }

  static async start(operator: Operator, hosts: readonly [string, ...string[]]) {
    const [host] = hosts;
    const start = (address: string, unit: string, command: string) =>
      operator.output(
        `ssh ${address} systemd-run -u ${unit} -E CONSUL_HTTP_TOKEN=$CONSUL_HTTP_TOKEN ${command}`,
      );
    for (const address of hosts) {
      const app = "python3 -m http.server -d /srv 8080";
      await start(address, "web", `rollcall run -name=web -port=8080 -check=/ -- ${app}`);
    }
    await start(host, "local-port", "rollcall forward web:9191");
    await start(host, "lock", "rollcall lock jobs/report sleep infinity");
    await operator.waitFor(`api health/service/web?passing | jq -e 'length == ${hosts.length}'`);
    await operator.waitFor(`ssh ${host} curl -fsS 127.0.0.1:9191`);
    await operator.output(`scp ${SCRIPT} ${host}:/root/`);
    await start(host, "load", "-p StandardOutput=append:/root/load python3 /root/steady-load.py");
    return new SteadyLoad(operator, host, await operator.waitFor(READ_SESSION));
  }

  /**
   * Expects that each kind of request succeeds now, that no call has ever failed, and that no
   * lookup has ever found `web` without instances.
   */
  async expectServed(): Promise<void> {
    const { length } = await this.#readLines();
    await eventually(
      "each app has a further success",
      async () => (await this.#readLines()).slice(length),
      (added) => REQUESTS.every((name) => added.some((line) => line.startsWith(`${name} ok`))),
    );
    const lines = await this.#readLines();
    expect(lines.filter((line) => /^(call failed|\w+ wrong)/.test(line))).toEqual([]);
  }

  /** Returns the keys whose writes have been acknowledged so far. */
  async listWritten(): Promise<string[]> {
    return (await this.#readLines()).flatMap((line) => /^write ok \S+ (.+)/.exec(line)?.[1] ?? []);
  }

  async expectStored(keys: readonly string[]): Promise<void> {
    const list = await this.#operator.waitFor("api 'kv/written/?keys&consistent' | jq -er '.[]'");
    const stored = new Set(list.split("\n"));
    expect(keys).not.toEqual([]);
    expect(keys.filter((key) => !stored.has(key))).toEqual([]);
  }

  /** Expects that no app has suffered since the start: no failed call, no lost write or lock. */
  async expectUnharmed(): Promise<void> {
    await this.expectServed();
    await this.expectStored(await this.listWritten());
    await this.#operator.machines.output(this.#host, "systemctl status lock");
    expect(await this.#operator.waitFor(READ_SESSION)).toBe(this.#session);
  }

  /** Expects that no request of any kind fails during a job. */
  async withoutFailure(job: () => Promise<void>): Promise<void> {
    const { length } = await this.#readLines();
    await job();
    await this.expectUnharmed();
    const added = (await this.#readLines()).slice(length);
    expect(added.filter((line) => !/^\w+ ok/.test(line))).toEqual([]);
  }

  /** Leaves out the last line, which can be incomplete. */
  async #readLines(): Promise<string[]> {
    const { stdout } = await this.#operator.machines.run(this.#host, "cat /root/load");
    return stdout.split("\n").slice(0, -1);
  }
}
