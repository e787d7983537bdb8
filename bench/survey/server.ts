/** A server of the survey, and the ways to call it. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { decode, encode } from "dns-packet";
import { required } from "../../scripts/required.ts";
import { Cluster } from "../harness/cluster.ts";
import { COMMON_CONFIG } from "../harness/measured-agent.ts";
import { runCommand } from "../harness/processes.ts";
import { send, waitFor } from "../harness/requests.ts";
import { range } from "../harness/workload-data.ts";
import type { Product } from "../harness/workload.ts";
import { HttpConnection } from "../mix/http-connection.ts";
import { fullPath, splitStep, type Options, type Step } from "./call.ts";
import {
  filesOf,
  GOSSIP_KEY,
  MANAGEMENT_TOKEN,
  namesOf,
  PICKED_COUNT,
  RECOVERY_TOKEN,
} from "./records.ts";

const DNS_PORT = 8600;
const TIMEOUT_MS = 30_000;
const CONFIG = {
  ...COMMON_CONFIG,
  performance: { raft_multiplier: 1 },
  encrypt: GOSSIP_KEY,
  disable_remote_exec: false,
  acl: {
    enabled: true,
    default_policy: "deny",
    tokens: {
      initial_management: MANAGEMENT_TOKEN,
      agent: MANAGEMENT_TOKEN,
      agent_recovery: RECOVERY_TOKEN,
    },
  },
  connect: { enabled: true, ca_config: { csr_max_per_second: 0 } },
  ports: { grpc: 8502 },
  telemetry: { prometheus_retention_time: "1h", disable_hostname: true },
};

/** The placeholders of one operation. */
export type Values = Record<string, string>;

export interface Answer {
  /** The body, the output of a command, or a DNS response as its code and a list of its answers. */
  readonly body: Buffer | string;
  /** The CPU time of a command's own process. */
  readonly commandMs?: number;
}

/** Returns the placeholders that the response to a write defines. */
export function valuesIn({ body }: Answer): Values {
  const text = body.toString();
  const id = /"(?:AccessorID|ID)": ?"([^"]+)"/.exec(text)?.[1];
  const secret = /"SecretID": ?"([^"]+)"/.exec(text)?.[1];
  const index = /"Index": ?(\d+)/.exec(text)?.[1];
  return { ...(id && { id }), ...(secret && { secret }), ...(index && { index }) };
}

export class Server {
  readonly product: Product;
  readonly #cluster: Cluster;
  readonly #agent;
  readonly #socket = createSocket("udp4");
  readonly #watchers: HttpConnection[] = [];
  /** The IDs of the records, by their placeholder. */
  readonly #ids = new Map<string, string[]>();
  #trustDomain = "";
  #watcherError: unknown;

  constructor(product: Product, directory: string) {
    this.product = product;
    this.#cluster = new Cluster(product, directory);
    this.#agent = this.#cluster.servers[0];
  }

  async start(scale: number, records: readonly (readonly [string, readonly Step[]])[]) {
    const { dataDir } = this.#agent;
    this.#agent.startWith(this.product.command, dataDir, { ...CONFIG, data_dir: dataDir });
    for (const [name, text] of Object.entries(filesOf(scale))) {
      const file = join(this.#cluster.directory, name);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
    }
    await this.#cluster.leader();
    this.#trustDomain = await waitFor("the CA", async () => {
      const { body } = await this.run("GET connect/ca/roots", {});
      return /"TrustDomain":"([^"]+)"/.exec(body.toString())?.[1];
    });
    await waitFor("the ACL system", () => this.run("GET acl/token/self", {}));

    for (const [name, steps] of records) {
      const ids: string[] = [];
      const pending = steps.entries();
      const sendPending = async () => {
        for (const [i, step] of pending) ids[i] = valuesIn(await this.run(step, {})).id ?? "";
      };
      await Promise.all(range(16).map(sendPending));
      if (name !== "") this.#ids.set(name, ids);
    }
  }

  async stop() {
    for (const watcher of this.#watchers) watcher.close();
    this.#socket.close();
    await this.#cluster.stop();
  }

  /** @throws if a watcher has stopped, because writes would then look cheaper than they are */
  cpuMs() {
    if (this.#watcherError !== undefined) throw this.#watcherError;
    return 1000 * this.#agent.program.exactCpuSeconds();
  }

  /**
   * Returns the placeholders of the operation with the number `i`. `$mark` is new in each
   * operation, and the others describe the records with the number `k`.
   */
  valuesOf(i: number, k = i % PICKED_COUNT): Values {
    return {
      ...namesOf(k),
      ...Object.fromEntries([...this.#ids].map(([name, ids]) => [name, ids[k] ?? ""])),
      mark: `mark-${i}-x`,
      agent: this.#agent.name,
      host: this.#agent.address,
      domain: this.#trustDomain,
    };
  }

  /** Starts a blocking query, which is repeated after each response, as by a real client. */
  async watch(template: string, k: number) {
    const connection = new HttpConnection(this.#agent.address);
    this.#watchers.push(connection);
    const path = fullPath(fill(template, this.valuesOf(0, k)));
    const read = async (index: number) => {
      const query = `${path.includes("?") ? "&" : "?"}index=${index}&wait=10m`;
      const response = await connection.send({ path: path + query, token: MANAGEMENT_TOKEN });
      if (response.status !== 200) throw new Error(`${path}: ${response.status} ${response.text}`);
      return response.index;
    };
    const follow = async (index: number) => {
      for (;;) index = await read(index);
    };
    follow(await read(0)).catch((error: unknown) => (this.#watcherError = error));
  }

  /** Rejects if the status is not 200, the exit code is not 0, or a write returns `false`. */
  async run(step: Step, values: Values, options: Options = {}): Promise<Answer> {
    const { verb, rest } = splitStep(step);
    const target = fill(rest, values);
    const token = fill(options.token ?? MANAGEMENT_TOKEN, values);
    if (verb === "rollcall") return this.#runCommand(target, token, options);
    if (verb === "UDP" || verb === "TCP") return this.#lookUp(verb, target);

    const [path, headers] = [fullPath(target), { "X-Consul-Token": token }];
    if (options.isStream) return this.#readStream(path, headers, fill(options.has ?? "", values));
    const data = typeof step === "string" ? "" : step[1];
    const text = fill(typeof data === "string" ? data : JSON.stringify(data), values);
    const body = text.startsWith("@")
      ? readFileSync(join(this.#cluster.directory, text.slice(1)))
      : text;
    // Node does not add the length to a DELETE.
    const sized = { ...headers, "Content-Length": Buffer.byteLength(body) };
    const { bytes } = await send(this.#agent.url, { method: verb, path, headers: sized, body });
    if (bytes.toString("latin1", 0, 8).trim() === "false") throw new Error(`${path}: refused`);
    return { body: bytes };
  }

  async #runCommand(line: string, token: string, { mayFail }: Options): Promise<Answer> {
    // The last line of `times` has the CPU time of the shell's children, to the millisecond.
    const script = `cd "$DIRECTORY" && "$@" ${line} </dev/null ${mayFail ? ";" : "&&"} times`;
    const body = await runCommand(["bash", "-c", script, "-", ...this.product.command], {
      DIRECTORY: this.#cluster.directory,
      HOME: this.#cluster.directory,
      CONSUL_HTTP_ADDR: this.#agent.url,
      CONSUL_HTTP_TOKEN: token,
    });
    const [, ...parts] = /(\d+)m([\d.]+)s (\d+)m([\d.]+)s\n$/.exec(body.slice(-50)) ?? [];
    const seconds = parts.reduce((all, part, i) => all + Number(part) * (i % 2 ? 1 : 60), 0);
    return { body, commandMs: 1000 * seconds };
  }

  async #lookUp(protocol: "UDP" | "TCP", question: string): Promise<Answer> {
    const [type = "", name = ""] = question.split(" ");
    const query = encode({
      type: "query",
      id: 1,
      flags: 0,
      questions: [{ type, name, class: "IN" }],
      additionals: [],
    });
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    let message = Buffer.alloc(0);
    if (protocol === "UDP") {
      this.#socket.send(query, DNS_PORT, this.#agent.address);
      [message] = await once(this.#socket, "message", { signal });
    } else {
      const socket = connect({ host: this.#agent.address, port: DNS_PORT, signal });
      socket.write(Buffer.concat([Buffer.of(0, query.length), query]));
      for await (const chunk of socket) {
        message = Buffer.concat([message, chunk]);
        if (message.length >= 2 && message.length >= 2 + message.readUInt16BE(0)) break;
      }
      message = message.subarray(2);
    }
    const { rcode, answers } = decode(message);
    return { body: JSON.stringify([rcode, ...answers.map((answer) => answer.type)]) };
  }

  async #readStream(path: string, headers: Values, end: string): Promise<Answer> {
    const request = get(this.#agent.url + path, {
      headers,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const [response] = await once(request, "response");
    if (response.statusCode !== 200) throw new Error(`${path}: ${response.statusCode}`);
    let body = "";
    for await (const chunk of response) {
      body += chunk;
      if (body.includes(end)) break;
    }
    return { body };
  }
}

export const fill = (template: string, values: Values) =>
  template.replace(/\$([a-z]+)/g, (_, name: string) => required(values[name], `$${name}`));
