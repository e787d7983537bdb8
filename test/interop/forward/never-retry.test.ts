/**
 * Callers that never retry, in a cluster with TLS and with ACLs that deny. Each agent has a machine
 * of its own, and three of them run `orders` with `rollcall run`. The callers use the local ports
 * of `rollcall forward` and `rollcall run -upstream`.
 *
 * @module-tag root-namespaces
 * @module-tag nightly
 */
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import {
  AGENT_NODE,
  Cluster,
  createDirectory,
  eventually,
  Program,
  ROLLCALL,
  run,
  tagsOf,
  type Implementation,
} from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";
import { waitForOutput } from "./local-port.ts";

const ROOT = "5e551011-0000-4000-8000-000000000000";
const SERVERS = ["s1", "s2", "s3"];
const INSTANCES = ["a", "b", "c"];
/** An app without a graceful shutdown, which answers with its machine and its setting. */
const ORDERS = `console.log("pid", process.pid);
  http.createServer((_, response) => response.end(process.argv[1] + process.env.RELEASE)).listen(8080)`;

const secureSettings = (directory: string): string => `
  ports { http = -1 https = 8501 } addresses { https = "127.0.0.1" } disable_update_check = true
  tls {
    defaults {
      ca_file = "${directory}/consul-agent-ca.pem" verify_outgoing = true
      cert_file = "${directory}/dc1-server-consul-0.pem"
      key_file = "${directory}/dc1-server-consul-0-key.pem"
    }
    internal_rpc { verify_incoming = true verify_server_hostname = true }
  }
  acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" agent = "${ROOT}" } }`;

interface Call {
  readonly beganMs: number;
  readonly delayMs: number;
  readonly answer?: string;
  readonly error?: string;
}

/** Sends a request on a new connection to each port, 40 times a second. */
class Callers implements Disposable {
  readonly #calls: Call[] = [];
  readonly #pending = new Set<Promise<void>>();
  readonly #timer: NodeJS.Timeout;

  constructor(urls: readonly string[]) {
    this.#timer = setInterval(() => {
      for (const url of urls) {
        const call: Promise<void> = this.#call(url).finally(() => this.#pending.delete(call));
        this.#pending.add(call);
      }
    }, 25);
  }

  get answers(): ReadonlySet<string | undefined> {
    return new Set(this.#calls.map(({ answer }) => answer));
  }

  /** Waits for 200 more calls, and returns all since the last time. */
  async collect(phase: string): Promise<{ failures: readonly Call[]; worstMs: number }> {
    const count = this.#calls.length + 200;
    await eventually("calls end", async () => this.#calls.length >= count, Boolean);
    await Promise.all(this.#pending);
    const calls = this.#calls.splice(0);
    const failures = calls.filter(({ error }) => error !== undefined);
    const worstMs = Math.round(Math.max(...calls.map(({ delayMs }) => delayMs)));
    console.log(`${phase}: ${failures.length} of ${calls.length} failed; slowest ${worstMs} ms`);
    return { failures, worstMs };
  }

  /** Starts no more calls, and waits for the pending ones. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
  }

  async #call(url: string): Promise<void> {
    const beganMs = performance.now();
    const outcome = await new Promise<IncomingMessage>((resolve, reject) => {
      get(url, { agent: false, signal: AbortSignal.timeout(15_000) }, resolve).on("error", reject);
    })
      .then(async (response) => ({ answer: await text(response) }))
      .catch((error: unknown) => ({ error: `${url}: ${String(error)}` }));
    this.#calls.push({ beganMs, delayMs: performance.now() - beganMs, ...outcome });
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}

async function startSecureCluster(machines: Machines, implementation: Implementation) {
  const directory = createDirectory();
  const inDirectory = ["env", `--chdir=${directory}`];
  await run([...inDirectory, ROLLCALL, "tls", "ca", "create"]);
  await run([...inDirectory, ROLLCALL, "tls", "cert", "create", "-server"]);
  const agentOn = (name: string) => ({ name, implementation });
  const cluster = new Cluster({
    machines,
    servers: SERVERS.map(agentOn),
    clients: [...INSTANCES, "caller"].map(agentOn),
    flags: [`-hcl=${secureSettings(directory)}`],
  });

  const commandOn = (machine: string, token: string, line: string) => [
    ...machines.commandPrefix(machine),
    ...inDirectory,
    "CONSUL_HTTP_ADDR=https://127.0.0.1:8501",
    "CONSUL_CACERT=consul-agent-ca.pem",
    `STATE_DIRECTORY=${join(directory, machine)}`,
    token,
    ROLLCALL,
    ...line.split(" "),
  ];
  const admin = async (line: string, machine = "caller"): Promise<string> => {
    const { code, stdout, stderr } = await run(
      commandOn(machine, `CONSUL_HTTP_TOKEN=${ROOT}`, line),
    );
    if (code !== 0) throw new Error(`${line}: ${stdout}${stderr}`);
    return stdout;
  };
  const start = (machine: string, service: string, line: string, ...app: readonly string[]) =>
    new Program([...commandOn(machine, `CONSUL_HTTP_TOKEN_FILE=${service}.token`, line), ...app]);

  for (const { name } of cluster.clients) {
    await eventually(`${name} has joined`, () => admin("acl token read -self", name), Boolean);
  }
  return { cluster, admin, start, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  const options = { tags: tagsOf(implementation) };

  test(`no request fails through faults on ${implementation}`, options, async () => {
    await using machines = await Machines.create([...SERVERS, ...INSTANCES, "caller"]);
    await using secure = await startSecureCluster(machines, implementation);
    const { cluster, admin, start } = secure;
    await admin("kv put config/orders/release 1");
    await admin("secure add-service orders -config=config/orders/");
    await admin("secure add-service shop -calls=orders");

    const flags = "-port=8080 -check=/ -config=config/orders/ -drain=2s -settle=1s";
    const startOrders = (name: string) =>
      start(name, "orders", `run -name=orders ${flags} --`, AGENT_NODE, "-e", ORDERS, name);
    const wrappers = new Map(INSTANCES.map((name) => [name, startOrders(name)]));
    const host = machines.address("caller");
    const startForward = (port: number) =>
      start("caller", "shop", `forward orders:${host}:${port}`);
    const forward = startForward(9191);
    // This app calls its upstream as its first action. A second service on its machine keeps the
    // map from telling the caller by the node.
    await admin("services register -name=neighbor");
    const firstCall = `fetch("http://${host}:9192").then((r) => console.log("status", r.status)); setInterval(() => {}, 1e6)`;
    await eventually("orders answers", () => fetch(`http://${host}:9191`), Boolean);
    const shop = start(
      "caller",
      "shop",
      `run -name=shop -upstream=orders:${host}:9192 --`,
      AGENT_NODE,
      "-e",
      firstCall,
    );
    await waitForOutput(shop, "status 200");
    const urls = [9191, 9192].map((port) => `http://${host}:${port}/`);

    using callers = new Callers(urls);
    const waitForAnswers = (...wanted: readonly string[]) =>
      eventually(
        `the callers have the answers ${wanted.join()}`,
        async () => [...callers.answers],
        (answers) => wanted.every((answer) => answers.includes(answer)),
      );
    const expectNoFailure = async (phase: string): Promise<void> =>
      expect((await callers.collect(phase)).failures, phase).toEqual([]);
    await waitForAnswers("a1", "b1", "c1");

    if (implementation === "rollcall") {
      const readGraph = () => admin("usage graph -format=dot");
      await eventually("the map has the arrow", readGraph, (dot) => /"shop" -> "orders"/.test(dot));
    }

    await wrappers.get("a")?.kill("SIGTERM");
    await expectNoFailure("A stop");
    wrappers.set("a", startOrders("a"));
    await waitForAnswers("a1");

    // This precedes the rollout, because an app that dies on new settings returns to the old ones.
    const pid = [...(wrappers.get("b")?.output.matchAll(/pid (\d+)/g) ?? [])].at(-1)?.[1];
    process.kill(Number(pid), "SIGKILL");
    const isGone = async () => !existsSync(`/proc/${pid}`);
    await eventually("the app has ended", isGone, Boolean);
    const killedMs = performance.now();
    const { failures } = await callers.collect("A killed app");
    expect(failures.filter(({ beganMs }) => beganMs > killedMs)).toEqual([]);
    await eventually("the wrapper has ended", async () => !wrappers.get("b")?.isRunning, Boolean);
    wrappers.set("b", startOrders("b"));
    await waitForAnswers("b1");

    const settings = createDirectory();
    writeFileSync(join(settings, "release"), "2\n");
    await admin(`kv sync -yes -wait ${settings} config/orders/`);
    await waitForAnswers("a2", "b2", "c2");
    await expectNoFailure("A rollout");

    for (const server of cluster.servers) await server.kill("SIGKILL");
    await waitForOutput(forward, "keeping the last list");
    await expectNoFailure("A stop of all servers");
    await wrappers.get("a")?.kill("SIGTERM");
    await expectNoFailure("A stop of an instance without servers");

    // Without servers, the silent machine stays on the list. Open connections to the other
    // instances make it the first choice.
    await callers.stop();
    await machines.isolate(["c"]);
    const held = [];
    for (let i = 0; i < 3; i += 1) held.push(connect(9191, host).on("error", () => {}));
    await Promise.all(held.map((socket) => once(socket, "connect")));
    const restarted = startForward(9193);
    await waitForOutput(restarted, "(3 saved instances)");
    using later = new Callers([...urls, `http://${host}:9193/`]);
    // The instance is tried again after ten seconds.
    await sleep(11_000);
    const silent = await later.collect("A silent machine, and a start from the saved list");
    expect(silent.failures).toEqual([]);
    expect(silent.worstMs).toBeLessThan(1000);
    expect(restarted.output).toMatch(/preferring the others.*no response/);

    for (const socket of held) socket.destroy();
    for (const wrapper of [shop, ...wrappers.values()]) await wrapper.kill("SIGKILL");
  });
}
