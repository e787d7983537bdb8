/**
 * A gRPC server that registers itself, and a client that calls it by its name. The messages are
 * plain text.
 */
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { Client } from "@rollcall/client";

const client = new Client();
client.registerGrpcResolver(grpc);

const server = new grpc.Server();
const greet = (call, reply) => reply(null, `hello, ${call.request}`);
server.register("/Greeter/Greet", greet, Buffer.from, String, "unary");
const credentials = grpc.ServerCredentials.createInsecure();
const port = await promisify(server.bindAsync).call(server, "127.0.0.1:0", credentials);
await client.register({ Name: "greeter", Port: port });

const greeter = new grpc.Client("rollcall:///greeter", grpc.credentials.createInsecure());
greeter.makeUnaryRequest("/Greeter/Greet", Buffer.from, String, "Anna", (error, reply) => {
  console.log(error ?? reply);
  greeter.close();
  server.forceShutdown();
});
