// A TLS session that began without a certificate does not replace one.
import { once } from "node:events";
import type { Duplex } from "node:stream";
import { connect, type TLSSocket } from "node:tls";
import { expect, test } from "vitest";
import { hostPort } from "../platform/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { configurator, listen, pem, tlsConfig } from "./testkit.ts";

const { network } = nodePlatform();
const { signal } = new AbortController();

/**
 * Connects with a first byte that selects the protocol. Returns the received text and the session.
 */
async function call(
  address: string,
  first: 3 | 7,
  session?: Buffer,
): Promise<{ readonly text: string; readonly session: Buffer | undefined }> {
  const stream = await network.connect(
    { host: address.split(":")[0] ?? "", port: Number(address.split(":")[1]) },
    { signal },
  );
  stream.write(Buffer.of(first));
  const secured: TLSSocket = connect({
    socket: stream,
    ca: pem("ca.pem"),
    servername: "server.dc1.consul",
    ...(session === undefined ? {} : { session }),
  });
  let resumable: Buffer | undefined;
  let text = "";
  secured.on("session", (ticket) => (resumable = ticket));
  secured.on("data", (data: Buffer) => (text += data.toString()));
  secured.on("error", () => {});
  await once(secured, "close");
  return { text, session: resumable };
}

test("a session of a new client agent cannot be resumed where a certificate is required", async () => {
  const { tls } = await configurator(tlsConfig("server", { verifyIncoming: true }));
  const answer = (accepted: Duplex | undefined): void => void accepted?.end("hello");
  await using listener = await listen((stream, peer) => {
    stream.once("readable", () => {
      const [first] = stream.read(1) as Uint8Array;
      if (first === 7) void tls.rpc.acceptNewClient(stream, peer).then(answer);
      else void tls.rpc.accept(stream, peer).then((accepted) => answer(accepted?.stream));
    });
  });
  const address = hostPort(listener.address);
  const { text, session } = await call(address, 7);
  expect(text).toBe("hello");
  expect(session).toBeDefined();
  expect((await call(address, 7, session)).text).toBe("hello");
  expect((await call(address, 3, session)).text).toBe("");
});
