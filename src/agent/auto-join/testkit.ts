/**
 * A simulated machine in a cloud: the test answers its requests to any host, also those to https
 * URLs, in plain text.
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { discover } from "./providers.ts";

export interface SentRequest {
  /** The method, host and path without the query, such as `GET api.example.com/v1/servers`. */
  readonly route: string;
  readonly query: Readonly<Record<string, string>>;
  readonly headers: IncomingMessage["headers"];
  readonly body: string;
}

/** The content of a route that leaves the request unanswered. */
export const NO_REPLY = {};

/** A text, or a value that is sent as JSON. */
type Content = string | object;
/** The responses of the fake cloud, by route. Any other request gets the status 404. */
export type Routes = Readonly<
  Record<string, Content | ((request: SentRequest, response: ServerResponse) => Content)>
>;

export interface SimCloud {
  readonly platform: SimPlatform;
  readonly requests: readonly SentRequest[];
  /** The certificate authorities that each TLS connection trusts, unless they are the system's. */
  readonly authorities: readonly (string | undefined)[];
  /** Returns the addresses, separated by spaces, or the error. */
  discover(text: string): Promise<string>;
}

export interface SimMachine {
  readonly env?: Readonly<Record<string, string>>;
  readonly files?: Readonly<Record<string, string>>;
}

export async function simCloud(
  routes: Routes,
  { env = {}, files = {} }: SimMachine = {},
): Promise<SimCloud> {
  const platform = simPlatform({ seed: 1 });
  for (const [name, value] of Object.entries(env)) platform.host.setEnv(name, value);
  for (const [path, text] of Object.entries(files)) {
    await platform.disk.makeDirectory(path.replace(/\/[^/]*$/, ""));
    await platform.disk.replace(path, Buffer.from(text));
  }
  const { network } = platform;
  const connect = network.connect.bind(network);
  const authorities: (string | undefined)[] = [];
  network.connect = (remote, { signal, tls }) => {
    if (tls !== undefined) authorities.push(tls.context?.ca);
    return connect(remote, { signal });
  };
  const requests: SentRequest[] = [];
  const server = createServer((incoming, response) => {
    const { method, url = "", headers } = incoming;
    const chunks: Buffer[] = [];
    incoming.on("data", (chunk: Buffer) => chunks.push(chunk));
    incoming.on("end", () => {
      const { pathname, searchParams } = new URL(url, "http://host");
      const route = `${method} ${headers.host?.replace(/:443$/, "")}${pathname}`;
      const query = Object.fromEntries(searchParams);
      const request = { route, query, headers, body: String(Buffer.concat(chunks)) };
      requests.push(request);
      const known = routes[route];
      if (known === undefined) return response.writeHead(404).end("not found");
      const content = typeof known === "function" ? known(request, response) : known;
      if (content === NO_REPLY) return response;
      // OpenStack returns tokens in this header.
      response.setHeader("x-subject-token", "subject-token");
      return response.end(typeof content === "string" ? content : JSON.stringify(content));
    });
  });
  const hosts = new Set(Object.keys(routes).map((route) => / ([^/]*)/.exec(route)?.[1] ?? ""));
  for (const authority of hosts) {
    const { hostname, port } = new URL(`http://${authority}`);
    const host = hostname.replace(/[[\]]/g, "");
    const isAddress = /^[\d.]+$|:/.test(host);
    const address = isAddress ? host : `10.9.0.${[...hosts].indexOf(authority) + 1}`;
    if (!isAddress) network.addName(host, address);
    for (const listened of port === "" ? [80, 443] : [Number(port)]) {
      await network.listen({ host: address, port: listened }, (stream) => {
        server.emit("connection", stream);
      });
    }
  }
  const { signal } = new AbortController();
  return {
    platform,
    requests,
    authorities,
    discover: async (text) => {
      const found = discover({ platform, signal }, text).then(
        (addresses) => addresses.join(" "),
        (error: unknown) => String(error),
      );
      await platform.clock.run(60_000);
      return found;
    },
  };
}
