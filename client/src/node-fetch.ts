/**
 * Own certificates, Unix sockets and the files of Consul's variables, which `fetch` does not
 * support. Only in Node.
 */
import { readFile, type FileSystem } from "./read-file.ts";
import { nodeModule, type Runtime } from "./runtime.ts";

/** The settings of an HTTPS connection to the agent. Certificates and keys are PEM texts. */
export interface TlsOptions {
  /** Authorities that can sign the certificate of the agent. Default: those that Node trusts. */
  readonly ca?: string | readonly string[];
  /** Certificate of this client, for agents with `verify_incoming`. */
  readonly cert?: string;
  /** The private key of `cert`. */
  readonly key?: string;
  /** The name in the certificate of the agent. Default: the host in `address`. */
  readonly serverName?: string;
  /** Whether to verify the certificate of the agent. Default: true. */
  readonly verify?: boolean;
}

/** Returns the settings of Consul's environment variables, or undefined if none is set. */
export function readTlsEnvironment(runtime: Runtime): TlsOptions | undefined {
  const fs = nodeModule("node:fs") as FileSystem | undefined;
  if (fs === undefined) return undefined;
  const read = (path: string): string => readFile(fs, path);
  const readAll = (directory: string): string[] =>
    fs.readdirSync(directory).map((name) => read(`${directory}/${name}`));
  const [caFile, caPath, cert, key, serverName] = [
    "CONSUL_CACERT",
    "CONSUL_CAPATH",
    "CONSUL_CLIENT_CERT",
    "CONSUL_CLIENT_KEY",
    "CONSUL_TLS_SERVER_NAME",
  ].map((name) => runtime.env(name));
  const options: TlsOptions = {
    ...(caFile ? { ca: read(caFile) } : caPath ? { ca: readAll(caPath) } : {}),
    ...(cert ? { cert: read(cert) } : {}),
    ...(key ? { key: read(key) } : {}),
    ...(serverName ? { serverName } : {}),
    ...(isFalse(runtime.env("CONSUL_HTTP_SSL_VERIFY")) ? { verify: false } : {}),
  };
  return Object.keys(options).length === 0 ? undefined : options;
}

/** Go's texts for false and true. */
const isFalse = (text = ""): boolean => /^(?:0|f|F|false|FALSE|False)$/.test(text);
export const isTrue = (text = ""): boolean => /^(?:1|t|T|true|TRUE|True)$/.test(text);

/**
 * Returns a function like `fetch` that uses the certificates. It does not follow redirects.
 *
 * @throws {TypeError} in browsers
 */
export function createTlsFetch(options: TlsOptions): Runtime["fetch"] {
  const { ca, cert, key, serverName, verify = true } = options;
  return createFetch("node:https", {
    rejectUnauthorized: verify,
    // As for agents and commands, `ca` can be an intermediate authority without its root.
    allowPartialTrustChain: true,
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(serverName === undefined ? {} : { servername: serverName }),
  });
}

/** Like `createTlsFetch`, for HTTP on a Unix socket. */
export const createSocketFetch = (socketPath: string): Runtime["fetch"] =>
  createFetch("node:http", { socketPath });

function createFetch(module: "node:http" | "node:https", options: object): Runtime["fetch"] {
  const http = nodeModule(module) as Http | undefined;
  const streams = nodeModule("node:stream") as Streams | undefined;
  if (http === undefined || streams === undefined) {
    throw new TypeError("the tls option and Unix sockets are only supported in Node");
  }
  const agent = new http.Agent({ keepAlive: true, ...options });
  return (url, { method, headers, body, signal }) =>
    new Promise((resolve, reject) => {
      const request = http.request(url, { agent, method, headers, signal }, (response) => {
        const { statusCode = 0 } = response;
        const hasBody = statusCode !== 204 && statusCode !== 304;
        if (!hasBody) response.resume();
        resolve(
          new Response(hasBody ? streams.Readable.toWeb(response) : null, {
            status: statusCode,
            headers: Object.entries(response.headers).map(([name, value]) => [name, String(value)]),
          }),
        );
      });
      // As with `fetch`, the cause has the code of the error.
      request.on("error", (cause) => reject(new TypeError("fetch failed", { cause })));
      if (body instanceof ReadableStream) {
        streams.pipeline(streams.Readable.fromWeb(body), request, () => {});
      } else request.end(body ?? undefined);
    });
}

/** The parts of Node's modules that are used here. */
interface IncomingMessage {
  readonly statusCode?: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  resume(): void;
}
interface ClientRequest {
  on(event: "error", listener: (error: Error) => void): void;
  end(body?: unknown): void;
}
interface Http {
  readonly Agent: new (options: object) => object;
  request(
    url: string,
    options: object,
    onResponse: (response: IncomingMessage) => void,
  ): ClientRequest;
}
interface Streams {
  readonly Readable: {
    toWeb(stream: IncomingMessage): ReadableStream<Uint8Array>;
    fromWeb(stream: ReadableStream): object;
  };
  pipeline(from: object, to: object, onEnd: () => void): void;
}
