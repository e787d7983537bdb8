/** The keys, records and endpoints of Consul 2.0 and 2.1, as their documentation describes them. */
import { readFileSync } from "node:fs";
import { buffer, text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { any, codecOf } from "../../../src/encoding/msgpack/index.ts";
import { readArchive, writeArchive } from "../../../src/server/snapshot/index.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { startWorld } from "../../../src/agent/simulation/world.testkit.ts";

const { encode } = codecOf(any);
const state = Buffer.concat([
  encode({ LastIndex: 9n }),
  Uint8Array.of(50),
  encode({ Gates: {} }),
  Uint8Array.of(2),
  encode({ Key: "a", ModifyIndex: 9n }),
]);
const recorded = readFileSync(
  new URL("../../../src/server/snapshot/testdata/backup.snap", import.meta.url),
);
const meta = { ...(await readArchive([recorded], { write: async () => {} })), Size: state.length };
const SNAPSHOT = await buffer(writeArchive({ meta, state: [state], nowMs: 0 }));

test.each([
  ["", "Unrecognized msg type 50", 404],
  ["skip_record_types = [50]", "200 OK", 200],
])("with %j, a snapshot with the type 50 gets %j", async (hcl, ofRestore, ofKey) => {
  await using cluster = await startWorld("s1", { hcl });
  const { clock, network } = cluster;
  const server = await cluster.leader();
  const { signal } = new AbortController();
  const stream = await clock.until(network.connect({ host: server.host, port: 8500 }, { signal }));
  stream.write(`PUT /v1/snapshot HTTP/1.0\r\nContent-Length: ${SNAPSHOT.length}\r\n\r\n`);
  stream.write(SNAPSHOT);
  expect(await clock.until(text(stream))).toContain(ofRestore);
  // The server stores the snapshot as it came.
  await cluster.restart(server);
  const restarted = await cluster.leader();
  const { status } = await restarted.call("GET /v1/kv/a");
  expect(status).toBe(ofKey);
});

test.each([
  ["skip_record_types = [43]", "only the types 44 to 63"],
  ["skip_record_types = [50, 64]", "only the types 44 to 63"],
  ["feature_gates { bootstrap { consul-ai = true } }", "feature_gates is not supported"],
  ['feature_gates { bootstrap = ["consul-ai"] }', "feature_gates is not supported"],
  ['tls { https { tls_ecdh_curves = "P-1" } }', 'unsupported curve "P-1"'],
  ["tls { https { tls_ecdh_curves = 1 } }", 'unsupported curve "1"'],
])("refuses %s", async (hcl, error) => {
  await expect(startTestAgent(hcl)).rejects.toThrow(error);
});

test("accepts disabled feature gates, and lists none for a token with operator:read", async () => {
  await using agent = await startTestAgent(`
    feature_gates { bootstrap { consul-ai = false } }
    acl { enabled = true default_policy = "deny" tokens { initial_management = "root" } }`);
  const list = (token: string) => agent.call(`GET /v1/operator/features?token=${token}`);
  expect((await list("")).status).toBe(403);
  const { status, body } = await list("root");
  expect([status, JSON.parse(body)]).toEqual([200, []]);
});
