/**
 * Records how Consul 1.16.4 applies the commands that a test cannot make it write. A server starts
 * on a log that already contains them.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeConfiguration } from "../../../../src/raft/core/configuration.ts";
import type { Entry } from "../../../../src/raft/index.ts";
import { encodeAny } from "../../../../src/rpc/testkit.ts";
import { boltFiles, SERVER_ID } from "../../../../src/server/import/testkit.ts";
import { COMMANDS } from "../../../../src/server/state/index.ts";
import { AgentProcess, createDirectory, eventually, nextAddress } from "../../harness/index.ts";
import { LogRecorder } from "./log-recording.ts";

const idOf = (digit: number): string => `0000000${digit}-2222-4333-8444-555555555555`;
const command = (type: keyof typeof COMMANDS, body: object): Uint8Array =>
  Buffer.concat([Uint8Array.of(COMMANDS[type].code), encodeAny(body)]);

const intention = (Op: string, digit: number, Action = "allow") => {
  const names = { SourceNS: "default", SourceName: `s${digit}`, DestinationNS: "default" };
  const Intention = { ID: idOf(digit), ...names, DestinationName: "*", Action, ...TIMES };
  return command("Intention", { Op, Intention });
};
const token = (digit: number, ModifyIndex: number, Description: string) => {
  const ids = { AccessorID: idOf(digit), SecretID: idOf(digit + 5), Hash: Description };
  const Tokens = [{ ...ids, Description, ModifyIndex, CreateTime: TIME }];
  return command("ACLTokenSet", { Tokens, CAS: true });
};
const metadata = (Op: string, Key: string) =>
  command("SystemMetadata", { Op, Entry: { Key, Value: "true" } });
const roots = (Index: number, ...ids: readonly string[]) => {
  const times = { NotBefore: TIME, NotAfter: TIME, RotatedOutAt: TIME };
  const Roots = ids.map((ID, at) => ({ ID, Active: at === 0, ...times }));
  return command("ConnectCA", { Op: "set-roots", Index, Roots });
};

/** Go's encoding of a time in UTC. U+DCFF stands for the byte ff. */
const TIME = `\x01${"\0".repeat(11)}\x01\udcff\udcff`;
const TIMES = { CreatedAt: TIME, UpdatedAt: TIME };

/** The commands from index 2 on. Only the last state is compared, so each leaves a trace in it. */
const PREPARED_COMMANDS = [
  roots(0, "active", "kept", "pruned"),
  roots(2, "active", "kept"),
  roots(2, "stale"),
  token(1, 0, "created"),
  token(1, 5, "updated"),
  token(1, 5, "stale"),
  token(2, 5, "missing"),
  intention("create", 1),
  intention("create", 2),
  intention("update", 1, "deny"),
  intention("delete", 2),
  metadata("upsert", "kept"),
  metadata("upsert", "deleted"),
  metadata("delete", "deleted"),
];

export async function recordPreparedLog(): Promise<void> {
  const [address, dataDirectory] = [nextAddress(), createDirectory()];
  const servers = [{ id: SERVER_ID, address: `${address}:8300`, suffrage: "voter" as const }];
  const entries: Entry[] = [
    { index: 1, term: 1, type: "configuration", data: encodeConfiguration({ servers }) },
    ...PREPARED_COMMANDS.map((data, at): Entry => ({
      index: at + 2,
      term: 2,
      type: "command",
      data,
    })),
  ];
  mkdirSync(join(dataDirectory, "raft"));
  for (const [path, bytes] of Object.entries(boltFiles(entries))) {
    writeFileSync(join(dataDirectory, path), bytes);
  }

  // With the mesh, the leader would replace the roots and migrate the intentions.
  const flags = [`-node-id=${SERVER_ID}`, "-hcl=connect { enabled = false }"];
  const options = { implementation: "consul-1.16", address, dataDirectory, flags } as const;
  await using server = new AgentProcess("server", options);
  const write = () => server.request("/v1/kv/started", { method: "PUT" });
  await eventually("Consul has applied its log", write, ({ status }) => status === 200);
  const recorder = new LogRecorder(server);
  await recorder.addStep("the prepared commands");
  await recorder.save("prepared");
}
