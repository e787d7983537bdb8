/** The records of Consul 1.16.4, from its recorded snapshots and log commands. */
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import {
  msgpackCodec,
  Peering,
  RegisterRequest,
  SecretsWriteRequest,
  type Command,
} from "../../model/index.ts";
import {
  MsgpackReader,
  MsgpackWriter,
  readAny,
  type AnyValue,
} from "../../encoding/msgpack/index.ts";
import { writeAny } from "../../encoding/msgpack/msgpack-codec.ts";
import { kvs, register, registration, session } from "../endpoints/testkit.ts";
import { readArchive } from "../snapshot/index.ts";
import { decodeCommand, encodeCommand } from "./log-command.ts";
import { decodeSnapshot } from "./snapshot/snapshot-decode.ts";
import { encodeSnapshot } from "./snapshot/snapshot-encode.ts";
import { snapshotRecords } from "./snapshot/snapshot-records.ts";
import { Store } from "./store.ts";

const recording = (name: string): Buffer =>
  readFileSync(new URL(`testdata/consul-1.16/${name}`, import.meta.url));

async function stateOf(name: string): Promise<Buffer> {
  const slices: Uint8Array[] = [];
  await readArchive([recording(name)], { write: async (slice) => void slices.push(slice.slice()) });
  return Buffer.concat(slices);
}

async function restored(state: Uint8Array): Promise<Store> {
  const store = new Store();
  store.restore(await decodeSnapshot([state]));
  return store;
}

const encoded = (store: Store): Buffer =>
  Buffer.concat([...encodeSnapshot({ tables: store.snapshot(), lastIndex: 1, chunks: new Map() })]);

/** Removes Go's zero values: Consul encodes them, and decodes a missing field to them. */
function withoutZeros(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value || undefined;
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(withoutZeros);
  const fields = Object.entries(value)
    .map(([name, field]) => [name, withoutZeros(field)] as const)
    .filter(([, field]) => field !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return fields.length === 0 ? undefined : Object.fromEntries(fields);
}

/**
 * Returns the records of a state by type, decoded without our schemas where they are plain msgpack.
 */
function recordsOf(state: Uint8Array): Map<string, string[]> {
  const records = new Map<string, string[]>();
  const sink = snapshotRecords(({ type, body, toJson }) => {
    const isPlain = type !== "ConfigEntry" && type !== "ChunkingState";
    const value = isPlain ? readAny(new MsgpackReader(body)) : JSON.parse(toJson());
    const content = type.startsWith("Peering")
      ? (value as string).split("").sort().join("")
      : value;
    const text = JSON.stringify(withoutZeros(content) ?? null, (_, one: unknown) =>
      typeof one === "bigint" ? String(one) : one,
    );
    records.set(type, [...(records.get(type) ?? []), text].sort());
  });
  sink.push(state);
  sink.end();
  return records;
}

function apply(store: Store, command: Command | Uint8Array): unknown {
  const decoded = command instanceof Uint8Array ? decodeCommand(command) : command;
  const result = store.apply(store.lastIndex + 1, decoded as Command);
  return result.kind === "done" ? result.value : result.error.message;
}

describe.each(["default.snap", "mesh-acl.snap", "peering.snap"])("the snapshot %s", (name) => {
  test("is restored and encoded to the same records", async () => {
    const state = await stateOf(name);
    const [given, written] = [recordsOf(state), recordsOf(encoded(await restored(state)))];
    const rows = written.get("Index") ?? [];
    // The local row `services` takes the higher value of the one for all peers.
    const ofCatalog = /"peer\.[^:]+:(nodes|checks|service\.[^"]+)"/;
    for (const row of given.get("Index") ?? []) {
      if (ofCatalog.test(row)) expect(rows).toContain(row);
    }
    // A stale row would lower the index that Consul derives from the records.
    expect(rows.join()).not.toMatch(/:node\.|"service\./);
    for (const records of [given, written]) records.delete("Index");
    expect(written).toEqual(given);
  });
});

describe("imported records", () => {
  test("are in no local result, even with the names of local ones", async () => {
    const store = await restored(await stateOf("peering.snap"));
    const view = store.view();
    expect(view.node("ext0")?.Address).toBe("10.0.0.1");
    expect(view.node("far")).toBeUndefined();
    expect(view.serviceNames()).not.toContain("pay");
    expect(view.services().filter(({ Service }) => Service.PeerName !== "")).toEqual([]);
    expect(store.snapshot().imported.get("other")?.nodes.get("ext0")?.Address).toBe("10.9.9.9");
  });

  test("are written and deleted without an effect on local nodes, sessions and queries", () => {
    const store = new Store();
    const { body } = decodeCommand(recording("00-Register-imported.bin")) as Command & {
      type: "Register";
    };
    const { Node, PeerName = "" } = body;
    apply(store, register(Node));
    apply(store, session("create", { ID: "s", Node }));
    const nodes = store.read("nodes", (view) => view.nodes());
    expect(apply(store, { type: "Register", body })).toBeNull();
    expect(store.snapshot().imported.get(PeerName)?.nodes.size).toBe(1);
    const deregistration = { Datacenter: "", Node, ServiceID: "", CheckID: "", PeerName };
    apply(store, { type: "Deregister", body: deregistration });
    expect(store.snapshot().imported.get(PeerName)?.nodes.size).toBe(0);
    expect(store.read("nodes", (view) => view.nodes())).toBe(nodes);
    expect(store.view().sessions()).toHaveLength(1);
  });

  test("are rolled back with their command", () => {
    const store = new Store();
    const body = { ...registration("n", { checks: [{ ServiceID: "missing" }] }), PeerName: "p" };
    expect(apply(store, { type: "Register", body })).toContain("Missing service registration");
    expect(store.snapshot().imported.get("p")?.nodes.size).toBe(0);
  });
});

test("a peering is written with its trust bundle, and deleted only after it has ended", () => {
  const store = new Store();
  expect(apply(store, recording("38-TrustBundleWrite.bin"))).toContain("unknown peering");
  expect(apply(store, recording("35-PeeringWrite.bin"))).toBeNull();
  expect(apply(store, recording("38-TrustBundleWrite.bin"))).toBeNull();
  const { peerings, trustBundles } = store.snapshot();
  const [peering] = peerings.rows.values();
  expect(peering).toMatchObject({ CreateIndex: 2, ModifyIndex: 3 });
  expect(trustBundles.rows.values()).toMatchObject([{ RootPEMs: peering?.PeerCAPems }]);
  expect(apply(store, recording("36-PeeringDelete.bin"))).toContain("marking for deletion");
  apply(store, { type: "PeeringTerminate", body: { Key: peering?.ID ?? "" } });
  apply(store, recording("39-TrustBundleDelete.bin"));
  apply(store, recording("36-PeeringDelete.bin"));
  expect(store.snapshot().peerings.size + store.snapshot().trustBundles.size).toBe(0);
});

test("a peer exchanges the secret of a token for that of a stream, once", () => {
  const store = new Store();
  const peering = { ...Peering.zero, ID: "p", Name: "other" };
  const write = (request: Partial<SecretsWriteRequest>) =>
    apply(store, {
      type: "PeeringSecretsWrite",
      body: { ...SecretsWriteRequest.zero, PeerID: "p", ...request },
    });
  apply(store, { type: "PeeringWrite", body: { Peering: peering, Secrets: undefined } });
  const exchange = { ExchangeSecret: { EstablishmentSecret: "token", Secret: "stream" } };
  expect(write({ GenerateToken: { Secret: "token" } })).toBeNull();
  expect(write({ Establish: { Secret: "dialer" } })).toContain("invalid");
  expect(write(exchange)).toBeNull();
  expect(write({ PromotePending: { Secret: "stream" } })).toBeNull();
  expect(write(exchange)).toContain("already in use");
  expect(store.snapshot().peeringSecrets.rows.values()).toEqual([
    { PeerID: "p", Stream: { ActiveSecretID: "stream", PendingSecretID: "" } },
  ]);
});

test("the secret of a peering that was terminated and deleted is not given to another one", () => {
  const store = new Store();
  const create = (ID: string) => {
    const Secrets = { ...SecretsWriteRequest.zero, PeerID: ID, GenerateToken: { Secret: "token" } };
    return apply(store, {
      type: "PeeringWrite",
      body: { Peering: { ...Peering.zero, ID, Name: ID }, Secrets },
    });
  };
  expect(create("a")).toBeNull();
  apply(store, { type: "PeeringTerminate", body: { Key: "a" } });
  expect(apply(store, { type: "PeeringDelete", body: { Key: "a" } })).toBeNull();
  expect(create("b")).toContain("already in use");
});

test("a resource is written and deleted only with its version", async () => {
  const store = new Store();
  const id = { uid: "u", name: "r", type: undefined, tenancy: undefined };
  const request = (version: string, op: "write" | "delete"): Uint8Array =>
    encodeCommand({
      type: "Resource",
      body: {
        write: op === "write" ? { resource: { id, version } } : undefined,
        delete: op === "delete" ? { id, version } : undefined,
      },
    });
  expect(apply(store, request("", "write"))).toBeNull();
  expect(apply(store, request("", "write"))).toContain("CAS");
  expect(apply(store, request("7", "delete"))).toContain("CAS");
  const again = await restored(encoded(store));
  expect(again.snapshot().resources.rows.values()).toEqual([{ id, version: "1" }]);
  expect(apply(again, request("1", "delete"))).toBeNull();
  expect(again.snapshot().resources.size).toBe(0);
});

test("system metadata is applied, and a checkpoint has no effect", () => {
  const store = new Store();
  expect(apply(store, recording("31-SystemMetadata-virtual-ips.bin"))).toBe(true);
  expect(store.view().systemMetadata("virtual-ips")).toBe("true");
  expect(decodeCommand(recording("41-Checkpoint.bin"))).toBeUndefined();
});

describe("fields of later versions", () => {
  type Fields = Record<string, AnyValue>;
  /** Returns a command in which each struct has two more fields. */
  function withLaterFields(command: Command, zero: AnyValue): Uint8Array {
    const bytes = encodeCommand(command);
    const extend = (value: AnyValue): AnyValue => {
      if (Array.isArray(value)) return value.map(extend);
      if (typeof value !== "object" || value === null) return value;
      const fields = Object.entries(value).map(([name, field]) => [name, extend(field)]);
      return { ...(Object.fromEntries(fields) as Fields), Later: { Is: "kept" }, Unset: zero };
    };
    const into = new MsgpackWriter();
    into.byte(bytes[0] ?? 0);
    writeAny(into, extend(readAny(new MsgpackReader(bytes, 1))));
    return into.finish();
  }
  const countOf = (store: Store, text: string): number =>
    encoded(store).toString("latin1").split(text).length - 1;

  test.each<AnyValue>([null, 0n, "", false, [], { A: { B: 0n }, C: "" }])(
    "are written back in snapshots, unless they are zero (%#)",
    async (zero) => {
      const store = new Store();
      const body = registration("n", { service: { ID: "s" }, checks: [{ CheckID: "c" }] });
      const counts: number[] = [];
      for (const command of [
        { type: "Register", body } as const,
        kvs("set", "k"),
        session("create", { ID: "s", Node: "n" }),
      ]) {
        apply(store, withLaterFields(command, zero));
        counts.push(countOf(await restored(encoded(store)), "kept"));
      }
      // The node is in three registrations, the service has six structs, and the check has two.
      expect(counts).toEqual([11, 12, 13]);
      expect(countOf(store, "Unset")).toBe(0);
    },
  );

  test("survive the generated codecs", () => {
    const codec = msgpackCodec(RegisterRequest);
    const bytes = withLaterFields(register("n"), null).subarray(1);
    const first = codec.encode(codec.decode(bytes));
    for (let count = 0; count < 2000; count += 1) codec.encode(codec.decode(bytes));
    expect(codec.encode(codec.decode(bytes))).toEqual(first);
    expect(Buffer.from(first).includes("kept")).toBe(true);
  });
});

test(
  "damaged protobuf commands are refused, or applied and restored",
  { tags: ["fuzz", "ci"] },
  async () => {
    const recorded = ["35-PeeringWrite.bin", "38-TrustBundleWrite.bin", "43-UpdateVirtualIP.bin"];
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 });
    const commands = fc.array(fc.tuple(fc.constantFrom(...recorded), fc.nat(8), damage));
    const property = fc.asyncProperty(commands, async (list) => {
      const store = new Store();
      for (const [name, typeOffset, changes] of list) {
        const bytes = recording(name);
        for (const [at, byte] of changes) bytes[1 + (at % (bytes.length - 1))] = byte;
        if (typeOffset > 4) bytes[0] = 32 + typeOffset;
        try {
          apply(store, bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(RollcallError);
        }
      }
      expect(recordsOf(encoded(await restored(encoded(store))))).toEqual(recordsOf(encoded(store)));
    });
    await fc.assert(property, { numRuns: Number(process.env["FUZZ_RUNS"] ?? 5000) / 10 });
  },
);
