/**
 * The limits of handshakes refuse a chain of eleven certificates, which OpenSSL accepts. So such a
 * chain shows whether they apply.
 */
import { expect, onTestFinished, test } from "vitest";
import { hostPort } from "../platform/index.ts";
import type { GossipPool } from "./pool-proof.ts";
import { configurator, firstText, listen, pem, tlsConfig } from "./testkit.ts";

const { signal } = new AbortController();
const HOST = "127.0.0.1";
const [KEY, OTHER_KEY] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
const REFUSAL = "more than 10 certificates";

const poolOf = (keys: Uint8Array[], host = HOST, servers: string[] = []): GossipPool => ({
  host,
  keys: () => keys,
  serverAddresses: () => servers,
});

async function startAgent(name: string, hasLongChain: boolean) {
  const agent = await configurator(tlsConfig(name, { verifyIncoming: true, verifyOutgoing: true }));
  const { loaded } = agent.tls;
  const cert = pem(`${name}.pem`) + pem("ca.pem").repeat(hasLongChain ? 10 : 0);
  agent.tls.replace({
    ...loaded,
    rpc: { ...loaded.rpc, context: { ...loaded.rpc.context, cert } },
  });
  return agent;
}

/** Starts an RPC port that answers "hello". */
async function startServer(hasLongChain: boolean) {
  const server = await startAgent("server", hasLongChain);
  let report = (_outcome: string): void => {};
  const outcome = new Promise<string>((resolve) => (report = resolve));
  const listener = await listen((stream, peer) => {
    const answer = async (): Promise<void> => {
      stream.read(1);
      const accepted = await server.tls.rpc.accept(stream, peer);
      accepted?.stream.end("hello");
      report(accepted === undefined ? server.lines.join() : "accepted");
    };
    stream.once("readable", () => void answer());
  });
  onTestFinished(() => Promise.resolve(listener[Symbol.asyncDispose]()));
  return { ...server, outcome, address: hostPort(listener.address) };
}

test.each([
  ["the primary key", poolOf([KEY]), [KEY], "accepted"],
  ["another key of the keyring", poolOf([KEY]), [OTHER_KEY, KEY], "accepted"],
  ["a key that the server lacks", poolOf([OTHER_KEY]), [KEY], REFUSAL],
  ["only the address of a member", undefined, [KEY], REFUSAL],
  ["the proof of another address", poolOf([KEY], "127.0.0.2"), [KEY], REFUSAL],
  ["a pool that is not encrypted", poolOf([]), [], REFUSAL],
])(
  "a server limits the handshake unless the client proves a gossip key: %s",
  async (_name, pool, keys, expected) => {
    const server = await startServer(false);
    server.tls.pool = poolOf(keys);
    const { tls } = await startAgent("client", true);
    tls.pool = pool;
    const connecting = tls.rpc.connect(server.address, "dc1", signal).catch(() => undefined);
    expect(await server.outcome).toContain(expected);
    (await connecting)?.destroy();
  },
);

test.each([
  [60_000, "accepted"],
  [-60_000, "accepted"],
  [120_000, REFUSAL],
])("a recorded proof expires: after %i ms, %s", async (ageMs, expected) => {
  const server = await startServer(false);
  server.tls.pool = poolOf([KEY]);
  const { tls, clock } = await startAgent("client", true);
  tls.pool = poolOf([KEY]);
  await (ageMs > 0 ? server.clock : clock).run(Math.abs(ageMs));
  const connecting = tls.rpc.connect(server.address, "dc1", signal).catch(() => undefined);
  expect(await server.outcome).toContain(expected);
  (await connecting)?.destroy();
});

test("a client with the gossip key still needs a valid certificate", async () => {
  const server = await startServer(false);
  server.tls.pool = poolOf([KEY]);
  const { tls } = await configurator(tlsConfig("", { verifyOutgoing: true }));
  tls.pool = poolOf([KEY]);
  const connecting = tls.rpc.connect(server.address, "dc1", signal).catch(() => undefined);
  expect(await server.outcome).toContain("client didn't provide a certificate");
  (await connecting)?.destroy();
});

test.each([
  ["a live server", [KEY], true, "hello"],
  ["another address", [KEY], false, REFUSAL],
  ["a pool that is not encrypted", [], true, REFUSAL],
])(
  "an agent limits the handshake unless it dials a live server of an encrypted pool: %s",
  async (_name, keys, isLive, expected) => {
    const { address } = await startServer(true);
    const { tls } = await startAgent("client", false);
    tls.pool = poolOf(keys, HOST, [isLive ? address : `${HOST}:1`]);
    const outcome = tls.rpc.connect(address, "dc1", signal).then(firstText, String);
    expect(await outcome).toContain(expected);
  },
);
