/**
 * gRPC on HTTP/2 connections of the platform: server, client and the encoding of messages. It knows
 * no service.
 */
export { toFrames, type Frames } from "./frames.ts";
export { GrpcChannel, NO_RESPONSE, type ClientCall } from "./grpc-channel.ts";
export { GrpcServer } from "./grpc-server.ts";
export { decode, encode, type Encodable, type GrpcMethod } from "./method.ts";
export { createPublicServer, type GrpcService } from "./public-server.ts";
export { routeCalls, streamRoute, unaryRoute, type Route } from "./routes.ts";
export { refuseCall, type Call, type CallHandler } from "./server-call.ts";
export { GrpcError, type Status } from "./status.ts";
export { TransportError } from "./transport-error.ts";
