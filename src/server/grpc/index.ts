/** The gRPC services of port 8300. Loaded when the first Consul agent calls one. */
export { createGrpcServer } from "./services.ts";
export { counterpartRoute, type CounterpartOptions } from "./peering-routes.ts";
