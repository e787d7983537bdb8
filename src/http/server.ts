/**
 * The HTTP API on the agent's addresses.
 *
 * The platform accepts the connections. The fast path (connection/fast-path.ts) handles plain
 * requests, Node's HTTP server (connection/node-http-server.ts) all others, and its HTTP/2 server
 * (connection/http2-server.ts) the connections that select HTTP/2. All pass requests to the same
 * function: it resolves the target (target.ts), finds the route (route.ts), and has the dispatcher
 * run its handler (dispatch.ts).
 */
import { duplexPair, type Duplex } from "node:stream";
import { LimitLog } from "../limits/index.ts";
import { readFairly, type IpAddress, type SocketPath } from "../platform/index.ts";
import { Connections } from "./connection/connections.ts";
import type { Exchange } from "./connection/exchange.ts";
import { FastPath } from "./connection/fast-path.ts";
import { closeListeners, openListeners } from "./connection/listeners.ts";
import { limitFrames } from "./connection/frame-limit.ts";
import { Http2Server } from "./connection/http2-server.ts";
import { NodeHttpServer } from "./connection/node-http-server.ts";
import { WriteSlicer } from "./connection/write-slicer.ts";
import { Dispatcher } from "./dispatch.ts";
import type { HttpContext } from "./local-agent.ts";
import { RouteFinder } from "./routes/route-finder.ts";
import { resolveTarget, respondWithoutRoute, type TargetRules } from "./target.ts";
import { webUiRoutes } from "./web-ui.ts";

export interface HttpServer extends AsyncDisposable {
  readonly addresses: ReadonlyArray<IpAddress | SocketPath>;
  /**
   * Opens a connection inside the process, which needs neither a listener nor a certificate.
   * Requests still need their tokens.
   */
  connect(): Duplex;
}

const OWN_PEER: IpAddress = { host: "", port: 0 };

/**
 * Starts the HTTP API on all configured addresses. Disposing the server stops listening, gives
 * unfinished responses one second, and closes the connections.
 *
 * @throws {RollcallError} `net/bind` if one of the addresses is unavailable; the other listeners
 *   are closed again
 */
export async function startHttpServer(context: HttpContext): Promise<HttpServer> {
  const { clock, scheduler } = context.platform;
  const connections = new Connections({
    clock,
    scheduler,
    memory: context.memory,
    maxPerClient: () => context.config().limits.httpMaxConnsPerClient,
    limitLog: new LimitLog({ clock, logger: context.logger.named("http"), meter: context.meter }),
  });
  const handle = requestHandler(context);
  const fastPath = createFastPath(context, connections, handle);
  const accept = (stream: Duplex, peer: IpAddress): void => {
    readFairly(stream, scheduler, peer.host);
    fastPath.accept(stream, peer);
  };
  const http2 = new Http2Server({ clock, scheduler, connections, handle });

  const acceptSecured = async (stream: Duplex, peer: IpAddress): Promise<void> => {
    const secured = await context.acceptTls(stream, peer);
    if (secured?.protocol === "h2") {
      readFairly(secured.stream, scheduler, peer.host);
      await http2.accept(limitFrames(secured.stream), peer);
    } else if (secured !== undefined && connections.admitSecured(secured.stream, peer)) {
      new WriteSlicer().add(secured.stream);
      accept(secured.stream, peer);
    }
  };
  const listeners = await openListeners(context, {
    http: (stream, peer) => {
      if (connections.admit(stream, peer)) accept(stream, peer);
    },
    https: (stream, peer) => {
      if (connections.reserve(stream, peer)) void acceptSecured(stream, peer);
    },
  });
  const close = async (): Promise<void> => {
    await Promise.all([connections[Symbol.asyncDispose](), http2[Symbol.asyncDispose]()]);
    await closeListeners(listeners);
  };
  let closing: Promise<void> | undefined;
  return {
    addresses: listeners.map((listener) => listener.address),
    connect() {
      const [client, stream] = duplexPair();
      client.once("close", () => stream.destroy());
      stream.once("close", () => client.destroy());
      if (connections.admitSecured(stream, OWN_PEER)) fastPath.accept(stream, OWN_PEER);
      return client;
    },
    [Symbol.asyncDispose]: () => (closing ??= close()),
  };
}

function requestHandler(context: HttpContext): (exchange: Exchange) => void {
  const router = new RouteFinder(webUiRoutes(context));
  const dispatcher = new Dispatcher(context);
  const rules: TargetRules = {
    isRedirected: (path) => router.isRedirected(path),
    prefixOfName: (path) => router.prefixOfName(path),
    get allowUnprintable() {
      return context.config().http.disableUnprintableCharFilter;
    },
  };
  return (exchange) => {
    const target = resolveTarget(exchange, rules);
    if (target === undefined) return;
    const route = router.find(target.path);
    if (route === undefined) respondWithoutRoute(exchange, target.path, context.config());
    else dispatcher.handle(route, exchange, target);
  };
}

function createFastPath(
  context: HttpContext,
  connections: Connections,
  handle: (exchange: Exchange) => void,
): FastPath {
  const { maxHeaderBytes } = context.config().http;
  let nodeServer: NodeHttpServer | undefined;
  return new FastPath({
    connections,
    wallMs: () => context.platform.clock.wallMs(),
    handle,
    handOver: (stream) => {
      nodeServer ??= new NodeHttpServer({ connections, maxHeaderBytes, handle });
      nodeServer.accept(stream);
    },
  });
}
