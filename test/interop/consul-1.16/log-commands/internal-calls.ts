/** Calls to a Consul server for the writes that its HTTP API doesn't offer. */
import { once } from "node:events";
import { connect as connectHttp2, type IncomingHttpHeaders } from "node:http2";
import { connect } from "node:net";
import { toFrames } from "../../../../src/grpc/frames.ts";
import { writeFields } from "../../../../src/model/index.ts";
import { encodeAny } from "../../../../src/rpc/testkit.ts";
import { rpcResponseReader } from "../../../../src/rpc/wire/index.ts";
import { TOKEN } from "../move-workload.ts";

/** The first byte of a connection for plain RPC calls. */
const RPC_CONSUL = 0;

/** Calls an RPC method, and returns its error, or "" if it has succeeded. */
export async function callRpc(address: string, method: string, args: object): Promise<string> {
  const socket = connect(8300, address);
  socket.write(Uint8Array.of(RPC_CONSUL));
  socket.write(encodeAny({ ServiceMethod: method, Seq: 1 }));
  socket.write(encodeAny({ Datacenter: "dc1", Token: TOKEN, ...args }));
  const reader = rpcResponseReader();
  for await (const bytes of socket) {
    reader.add(bytes as Buffer);
    const response = reader.take();
    if (response !== undefined) return response.header.Error;
  }
  throw new Error(`${method}: the server has closed the connection`);
}

/** Encodes a protobuf message whose fields are numbered from 1. Null stands for a missing field. */
const message = (...fields: readonly (string | Uint8Array | null)[]): Uint8Array =>
  writeFields(
    fields.flatMap((field, at) => (field === null ? [] : [[at + 1, Buffer.from(field)]])),
  );

const RESOURCE_ID = message(
  null,
  "resource",
  message("catalog", "v1alpha1", "Node"),
  message("default", "default", "local"),
);

/** Writes a node of Consul's experimental catalog. */
export function writeResource(address: string, host: string): Promise<void> {
  const data = message("hashicorp.consul.catalog.v1alpha1.Node", message(message(host)));
  const resource = message(RESOURCE_ID, null, null, null, message("key", "value"), null, data);
  return callResourceService(address, "Write", message(resource));
}

export const deleteResource = (address: string): Promise<void> =>
  callResourceService(address, "Delete", message(RESOURCE_ID));

async function callResourceService(address: string, method: string, request: Uint8Array) {
  const session = connectHttp2(`http://${address}:8502`);
  try {
    const stream = session.request({
      ":method": "POST",
      ":path": `/hashicorp.consul.resource.ResourceService/${method}`,
      "content-type": "application/grpc",
      "x-consul-token": TOKEN,
    });
    const headers: IncomingHttpHeaders = {};
    stream.on("response", (received) => Object.assign(headers, received));
    stream.on("trailers", (received) => Object.assign(headers, received));
    await once(stream.end(toFrames([request])).resume(), "close");
    if (headers["grpc-status"] !== "0") throw new Error(`${method}: ${JSON.stringify(headers)}`);
  } finally {
    session.close();
  }
}
