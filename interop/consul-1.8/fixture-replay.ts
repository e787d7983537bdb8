/**
 * Replays HTTP requests that were recorded with Consul against a Rollcall agent. A case consists of
 * its setup, one request whose response is compared, and its teardown. testdata/http/README.md
 * describes the format.
 */
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { Agent as ConnectionPool, request } from "node:http";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import {
  normalizeResponse,
  type NormalizedResponse,
  type Variation,
  type RawResponse,
} from "./fixture-normalize.ts";
import { startAgentWithFlags } from "../harness/embedded-agent.ts";
import { createDirectory, eventually, http, nextAddress } from "../harness/index.ts";

const FIXTURES = new URL("../testdata/http/", import.meta.url);

export interface Step {
  readonly agent?: string;
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  /** JSON pointer into the response body for each variable to set. */
  readonly capture?: Readonly<Record<string, string>>;
  readonly sleep_ms?: number;
}
export interface Fixture {
  readonly id: string;
  readonly group: string;
  readonly tier: string;
  readonly title: string;
  readonly agent: string;
  readonly setup?: readonly Step[];
  readonly request: Step;
  readonly response: {
    readonly status: number;
    readonly headers: Readonly<Record<string, string>>;
    readonly body: string;
    readonly bodyOmitted?: boolean;
    readonly bodyExcerpt?: boolean;
  };
  readonly varies?: readonly Variation[];
  readonly teardown?: readonly Step[];
}
interface Index {
  readonly agents: Readonly<
    Record<string, { readonly address: string; readonly config: Readonly<Record<string, unknown>> }>
  >;
  readonly fixtures: readonly { readonly file: string }[];
}

const readJson = (file: string): unknown =>
  JSON.parse(readFileSync(new URL(file, FIXTURES), "utf8")) as unknown;
const INDEX = readJson("index.json") as Index;

/** All fixtures, in the order in which they were recorded. */
export const FIXTURE_CASES: readonly Fixture[] = INDEX.fixtures.map(
  ({ file }) => readJson(file) as Fixture,
);

/** A Rollcall agent with the configuration of a recorded agent. */
export interface ReplayAgent extends AsyncDisposable {
  readonly host: string;
  /** Address of the recorded agent. */
  readonly recordedHost: string;
}

/**
 * Settings of the recorded agents with which Rollcall does not start: the ports of a service mesh.
 */
const UNSUPPORTED = { ports: {} };

/** @param config replaces keys of the recorded configuration */
export async function startReplayAgent(name: string, config: object = {}): Promise<ReplayAgent> {
  const recorded = INDEX.agents[name];
  if (recorded === undefined) throw new Error(`the recording has no agent ${name}`);
  const [host, folder] = [nextAddress(), createDirectory()];
  const configFile = join(folder, "agent.json");
  const own = { data_dir: join(folder, "data"), bind_addr: host, client_addr: host };
  await writeFile(
    configFile,
    JSON.stringify({ ...recorded.config, ...UNSUPPORTED, ...config, ...own }),
  );
  const agent = await startAgentWithFlags([`-config-file=${configFile}`]);
  await eventually(
    "the agent has synced its node",
    async () => (await http(host, "/v1/catalog/nodes")).body,
    (body) => body.includes("lan_ipv4"),
  );
  return {
    host,
    recordedHost: recorded.address.replace(/:\d+$/, ""),
    [Symbol.asyncDispose]: () => agent[Symbol.asyncDispose](),
  };
}

export interface Exchange {
  readonly method: string;
  readonly path: string;
  readonly response: RawResponse;
}
export interface ReplayResult {
  readonly ours: RawResponse;
  readonly recorded: RawResponse;
  readonly varies: readonly Variation[];
}

/** Normalizes both responses, without the parts at the JSON pointers `excludedParts`. */
export function normalizeBoth(
  { ours, recorded, varies }: ReplayResult,
  excludedParts: readonly string[] = [],
): { readonly ours: NormalizedResponse; readonly recorded: NormalizedResponse } {
  const all = [...varies, ...excludedParts.map((at) => ({ at, kind: "excluded" }))];
  return { ours: normalizeResponse(ours, all), recorded: normalizeResponse(recorded, all) };
}

/** Sends the cases to one agent, over persistent connections. */
export class Replay implements Disposable {
  readonly #pool = new ConnectionPool({ keepAlive: true, maxSockets: 4 });
  readonly host: string;
  readonly #recordedHost: string;
  /** All requests and responses so far, including those of setup and teardown. */
  readonly exchanges: Exchange[] = [];
  #runNumber = 0;

  /**
   * Replaces the recorded agent's address by this agent's, in requests and in recorded responses.
   */
  constructor({ host, recordedHost }: ReplayAgent) {
    this.host = host;
    this.#recordedHost = recordedHost;
  }

  async run(fixture: Fixture): Promise<ReplayResult> {
    const variables = new Map([["n", String(++this.#runNumber)]]);
    for (const step of fixture.setup ?? []) await this.#step(step, variables);
    const ours = await this.#step(fixture.request, variables);
    for (const step of fixture.teardown ?? []) await this.#step(step, variables);
    const { response } = fixture;
    const isPartial = response.bodyOmitted === true || response.bodyExcerpt === true;
    const varies: readonly Variation[] = [
      ...(fixture.varies ?? []),
      ...(isPartial ? [{ at: "body", kind: "part" }] : []),
    ];
    const recorded: RawResponse = {
      status: response.status,
      headers: Object.entries(response.headers),
      body: this.#withOwnAddress(response.body),
    };
    return { ours, recorded, varies };
  }

  /** Sends a request that is not part of the recording. */
  request(method: string, path: string, body?: unknown): Promise<RawResponse> {
    return this.#step({ method, path, body }, new Map());
  }

  async #step(step: Step, variables: Map<string, string>): Promise<RawResponse> {
    const fill = (text: string): string =>
      this.#withOwnAddress(text).replace(
        /\{\{(\w+)\}\}/g,
        (all, name: string) => variables.get(name) ?? all,
      );
    const path = fill(step.path);
    const response = await this.#send(step.method, path, step.headers, encodeBody(step.body, fill));
    this.exchanges.push({ method: step.method, path, response });
    for (const [name, pointer] of Object.entries(step.capture ?? {})) {
      variables.set(name, String(readPointer(JSON.parse(response.body), pointer)));
    }
    if (step.sleep_ms !== undefined) {
      await new Promise((resolve) => setTimeout(resolve, step.sleep_ms));
    }
    return response;
  }

  #withOwnAddress(text: string): string {
    return text.replaceAll(this.#recordedHost, this.host);
  }

  #send(
    method: string,
    path: string,
    headers: Readonly<Record<string, string>> = {},
    body: string | undefined,
  ): Promise<RawResponse> {
    return new Promise((resolve, reject) => {
      // Node sends no Content-Length for the body of a DELETE.
      const length = body === undefined ? {} : { "Content-Length": Buffer.byteLength(body) };
      const options = { host: this.host, port: 8500, method, path, agent: this.#pool };
      const sent = request({ ...options, headers: { ...length, ...headers } }, (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("error", reject);
        response.on("end", () => {
          const raw = Buffer.concat(chunks);
          const isGzip = response.headers["content-encoding"] === "gzip";
          resolve({
            status: response.statusCode ?? 0,
            headers: toPairs(response.rawHeaders),
            body: (isGzip ? gunzipSync(raw) : raw).toString(),
          });
        });
      });
      sent.on("error", reject);
      sent.end(body);
    });
  }

  [Symbol.dispose](): void {
    this.#pool.destroy();
  }
}

/** Returns the body to send: a string as it is, `@repeat:X:N` as N times X, all else as JSON. */
function encodeBody(body: unknown, fill: (text: string) => string): string | undefined {
  if (body === undefined) return undefined;
  if (typeof body !== "string") return fill(JSON.stringify(body));
  const repeated = /^@repeat:(.):(\d+)$/s.exec(body);
  return repeated === null ? fill(body) : (repeated[1] ?? "").repeat(Number(repeated[2]));
}

function readPointer(value: unknown, pointer: string): unknown {
  return pointer
    .split("/")
    .slice(1)
    .reduce((at, key) => (at as Record<string, unknown> | undefined)?.[key], value);
}

function toPairs(raw: readonly string[]): Array<readonly [string, string]> {
  const found: Array<readonly [string, string]> = [];
  for (let i = 0; i + 1 < raw.length; i += 2) found.push([raw[i] ?? "", raw[i + 1] ?? ""]);
  return found;
}
