/**
 * A gRPC server for a port that anybody can reach, with several services. Each caller must be
 * accepted soon.
 */
import { LIMITS } from "../limits/index.ts";
import { GrpcServer, type GrpcServerOptions } from "./grpc-server.ts";
import { refuseCall, type Call, type CallHandler } from "./server-call.ts";

/**
 * The maximum number of concurrent calls on one connection. A dataplane sends all DNS queries of
 * its pod on one connection. Clients wait with further calls.
 */
const CALLS_PER_CONNECTION = 32;

export interface GrpcService {
  /** The full name of the service, in the form `package.Service`. */
  readonly name: string;
  /** Handles a call of any method of the service. */
  start(call: Call): CallHandler;
}

export interface PublicServerOptions extends Pick<
  GrpcServerOptions,
  "clock" | "scheduler" | "memory"
> {
  readonly services: readonly GrpcService[];
  /** Returns why a service is not served. */
  readonly refusalOf: (service: string) => string;
}

export function createPublicServer(options: PublicServerOptions): GrpcServer {
  const services = new Map(options.services.map((service) => [service.name, service]));
  return new GrpcServer({
    ...options,
    start: (call) => {
      const name = call.method.split("/")[1] ?? "";
      const service = services.get(name);
      return service?.start(call) ?? refuseCall(call, "unimplemented", options.refusalOf(name));
    },
    // Envoy's requests are the largest that a caller sends before it is accepted.
    messageMaxBytes: LIMITS.xds_request_size.value,
    callsMax: CALLS_PER_CONNECTION,
    closesUnaccepted: true,
  });
}
