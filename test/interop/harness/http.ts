/** Sends HTTP requests to agents. */
import { request } from "node:http";
import { findAgentExit } from "./programs.ts";

export interface HttpResponse {
  readonly status: number;
  /** Names and values with the spelling that was received. */
  readonly rawHeaders: readonly string[];
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
  json(): unknown;
}

export interface RequestOptions {
  readonly method?: string;
  readonly body?: string | Buffer;
  readonly headers?: Record<string, string>;
}

/** Sends one request on a new connection, to port 8500 or to the path of a Unix socket. */
export async function http(
  address: string,
  path: string,
  options: RequestOptions = {},
): Promise<HttpResponse> {
  const { method = "GET", body } = options;
  // Node sends no Content-Length for the body of a DELETE.
  const length = body === undefined ? {} : { "Content-Length": Buffer.byteLength(body) };
  const headers = { ...length, ...options.headers };
  const target = address.startsWith("/") ? { socketPath: address } : { host: address, port: 8500 };
  return new Promise((resolve, reject) => {
    const sent = request({ ...target, path, method, agent: false, headers }, (response) => {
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
    });
    sent.on("error", (error) => reject(findAgentExit(address) ?? error));
    sent.end(body);
  });
}
