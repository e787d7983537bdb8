/** Starts Rollcall agents in the test's process, and sends HTTP requests to agents. Each agent has its own loopback address. */
import { request } from "node:http";
import { startAgent, type Agent, type StartAgentOptions } from "../../src/agent/index.ts";
import { loadConfig, type ReceivedSettings } from "../../src/config/index.ts";
import { noLogger } from "../../src/platform/index.ts";
import { nodePlatform } from "../../src/platform/node/index.ts";

export { eventually, Program, ROLLCALL, run, type CommandResult } from "./programs.ts";

/** A flag with which agents respond like Consul 1.8, for tests that compare both. */
export const LIKE_CONSUL_1_8 = '-hcl=api_compatibility = "1.8"';

/** Starts a `-dev` agent in this process. Test files run in parallel, so each uses different addresses. */
export function startAgentAt(address: string, argv: readonly string[] = []): Promise<Agent> {
  return startAgentWithFlags(["-dev", `-bind=${address}`, `-client=${address}`, ...argv]);
}

/** Starts an agent in this process. @param argv flags of the `agent` command */
export async function startAgentWithFlags(
  argv: readonly string[],
  {
    platform = nodePlatform(),
    logger = noLogger,
  }: Partial<Pick<StartAgentOptions, "platform" | "logger">> = {},
): Promise<Agent> {
  const readConfig = (received?: ReceivedSettings) => loadConfig({ platform, argv, received });
  return startAgent({
    platform,
    logger,
    loaded: await readConfig(),
    readConfig,
    onLeave: () => {},
    onFailure: () => {},
  });
}

export interface HttpResponse {
  readonly status: number;
  /** Names and values with the spelling that was received. */
  readonly rawHeaders: readonly string[];
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
  json(): unknown;
}

/** Sends one request to port 8500 on a new connection. */
export async function http(
  address: string,
  path: string,
  options: {
    readonly method?: string;
    readonly body?: string | Buffer;
    readonly headers?: Record<string, string>;
  } = {},
): Promise<HttpResponse> {
  const { method = "GET", body } = options;
  // Node sends no Content-Length for the body of a DELETE.
  const length = body === undefined ? {} : { "Content-Length": Buffer.byteLength(body) };
  const headers = { ...length, ...options.headers };
  return new Promise((resolve, reject) => {
    const sent = request(
      { host: address, port: 8500, path, method, agent: false, headers },
      (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("error", reject);
        response.on("end", () => {
          const text = Buffer.concat(chunks).toString();
          resolve({
            status: response.statusCode ?? 0,
            rawHeaders: response.rawHeaders,
            headers: response.headers,
            body: text,
            json: () => JSON.parse(text) as unknown,
          });
        });
      },
    );
    sent.on("error", reject);
    sent.end(body);
  });
}
