/**
 * Selects the handler of a call by its method, and decodes the request of methods that have only
 * one.
 */
import { messageOf, RollcallError, type ErrorCode } from "../errors/index.ts";
import type { LimitLog } from "../limits/index.ts";
import type { Logger, Scheduler } from "../platform/index.ts";
import { toFrames } from "./frames.ts";
import { refuseCall, type Call, type CallHandler } from "./server-call.ts";
import { decode, encode, type Encodable, type GrpcMethod } from "./method.ts";
import { GrpcError, type Status } from "./status.ts";

export interface Route {
  readonly path: string;
  /**
   * Handles a call. The call ends when the promise settles.
   *
   * @param signal aborts when the call has ended for another reason
   */
  handle(request: Uint8Array, call: Call, signal: AbortSignal): Promise<void>;
}

/** Returns the route of a method whose handler sends any number of responses. */
export const streamRoute = <Request>(
  method: GrpcMethod<Request, unknown>,
  handle: (request: Request, call: Call, signal: AbortSignal) => Promise<void>,
): Route => ({
  path: method.path,
  handle: async (bytes, call, signal) =>
    handle(decode(method.request, bytes, "query_size"), call, signal),
});

/** Returns the route of a method with one response. */
export const unaryRoute = <Request, Response>(
  method: GrpcMethod<Request, Response>,
  handle: (request: Request, call: Call, signal: AbortSignal) => Promise<Encodable<Response>>,
): Route =>
  streamRoute(method, async (request, call, signal) => {
    call.send(toFrames([encode(method.response, await handle(request, call, signal))]));
  });

export interface RoutingOptions {
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly limitLog: LimitLog;
  readonly routes: readonly Route[];
  /** Returns why a method without a route is not served. */
  readonly refusalOf: (path: string) => string;
}

/** Returns the `start` function of a server. Each handler starts as a job of its client. */
export function routeCalls(options: RoutingOptions): (call: Call) => CallHandler {
  const { scheduler, logger, limitLog, refusalOf } = options;
  const routes = new Map(options.routes.map((route) => [route.path, route]));
  return (call) => {
    const route = routes.get(call.method);
    if (route === undefined) return refuseCall(call, "unimplemented", refusalOf(call.method));
    let running: AbortController | undefined;
    const fail = (error: unknown): void => {
      limitLog.report(error, call.from);
      if (error instanceof GrpcError) return call.end(error.status, error.description);
      if (error instanceof RollcallError) return call.end(statusOf(error), error.message);
      const stack = error instanceof Error ? error.stack : undefined;
      logger.error("gRPC call failed", { method: route.path, error: stack ?? messageOf(error) });
      call.end("internal", messageOf(error));
    };
    return {
      receive: (request) => {
        if (running !== undefined) return call.end("invalidArgument", "more than one request");
        running = new AbortController();
        call.retain(request.buffer.byteLength);
        const { signal } = running;
        scheduler
          .wait("normal", call.from, signal)
          .then(() => (signal.aborted ? undefined : route.handle(request, call, signal)))
          .then(() => call.end("ok", ""), fail);
      },
      ended: () => {
        if (running === undefined) call.end("invalidArgument", "no request");
      },
      closed: () => running?.abort(CLOSED),
    };
  };
}

const CLOSED = new RollcallError("request/aborted");

const STATUS_OF_CODE: { readonly [Code in ErrorCode]?: Status } = {
  "request/bad": "invalidArgument",
  "request/forbidden": "permissionDenied",
  "token/unresolved": "permissionDenied",
  "request/too-large": "resourceExhausted",
  "request/rate-limited": "resourceExhausted",
  "request/overloaded": "unavailable",
  "raft/no-leader": "unavailable",
  "net/dial": "unavailable",
};
const statusOf = ({ code }: RollcallError): Status => STATUS_OF_CODE[code] ?? "unknown";
