/**
 * @rollcall/client keeps stored data, and follows the conventions of Consul's Go client and DNS. A
 * real agent runs in virtual time.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Client } from "@rollcall/client";
import { z } from "zod";
import { startCluster, type Cluster } from "./index.ts";

const LOCK_FLAGS = 3304740253564472344n;
const SEMAPHORE_FLAGS = 0xe0f69a2baa414de0n;

let cluster: Cluster;
let client: Client;
let keyCount = 0;
const nextKey = (): string => `key-${(keyCount += 1)}`;
beforeAll(async () => {
  cluster = await startCluster({ servers: 1 });
  client = cluster.client();
  await cluster.advance("1s");
});
afterAll(() => cluster[Symbol.asyncDispose]());

const readFlags = async (path: string): Promise<string | undefined> =>
  /"Flags":(\d+)/.exec((await client.call("GET /v1/kv/:key", { path })).text)?.[1];

describe("locks", () => {
  test("a key has the flags of a lock while it is held, written by its holder, and free", async () => {
    const key = nextKey();
    const lock = await client.lock(key);
    expect(await readFlags(key)).toBe(String(LOCK_FLAGS));
    expect(await client.session.info(lock.fence.session)).toMatchObject({
      Name: "Consul API Lock",
      TTL: "15s",
      LockDelay: 15e9,
      Behavior: "release",
    });
    expect(await lock.put(key, "progress")).toBe(true);
    expect(await readFlags(key)).toBe(String(LOCK_FLAGS));
    await lock.release();
    expect(await readFlags(key)).toBe(String(LOCK_FLAGS));
  });

  test.each([
    ["data", "precious", 0n],
    ["other flags", "", 42n],
    ["almost the flags of a lock", "", LOCK_FLAGS + 1n],
    ["a semaphore", "{}", SEMAPHORE_FLAGS],
  ])("refuses a key with %s, and leaves it unchanged", async (_, value, flags) => {
    const key = nextKey();
    await client.kv.put(key, value, { flags });
    const before = await client.kv.get(key);
    const refusal = { name: "LockConflictError", key };
    await expect(client.lock(key)).rejects.toMatchObject(refusal);
    const term = client.election(key, { value: "me" }).next();
    await expect(cluster.until(term)).rejects.toMatchObject(refusal);
    expect(await client.kv.get(key)).toEqual(before);
    expect(await client.session.list()).toEqual([]);
  });

  test("takes over an empty key without flags, once its holder has released it", async () => {
    const key = nextKey();
    const session = await client.session.create();
    await client.kv.acquire(key, "", session);
    const waiting = client.election(key).next();
    await cluster.advance("5s");
    expect((await client.kv.get(key))?.Session).toBe(session);
    await client.kv.release(key, "", session);
    await client.session.destroy(session);
    const { value: lock } = await cluster.until(waiting);
    await cluster.until(lock.release());
    expect(await readFlags(key)).toBe(String(LOCK_FLAGS));
  });
});

test("flags keep all 64 bits, or are refused", async () => {
  const Flags = 2n ** 64n - 1n;
  const Key = `${nextKey()}"Flags":1234567890123456789`;
  const outcome = await client.txn([{ KV: { Verb: "set", Key, Flags } }]);
  expect(outcome.kind === "done" && outcome.results[0]?.KV?.exactFlags).toBe(Flags);
  const entry = await client.kv.get(Key);
  expect([entry?.Key, entry?.exactFlags]).toEqual([Key, Flags]);
  expect((await client.kv.versions(Key))[0]?.entry?.exactFlags).toBe(Flags);
  await expect(client.kv.put(Key, "", { flags: entry?.Flags ?? 0 })).rejects.toThrow("not exact");
});

describe("liveConfig", () => {
  const BIG = "12345678901234567890";
  const REFUSED = Symbol("refused");
  const text = z.coerce.string();
  test.each<readonly [string | Uint8Array, z.ZodType, unknown]>([
    ...[BIG, "9007199254740992", "0.12345678901234567890", "1e+23", "1e400", "1e-400"].flatMap(
      (stored) => [
        [stored, text, stored] as const,
        [stored, z.number(), REFUSED] as const,
        [`{"a":[${stored}]}`, z.object({ a: z.array(text) }), { a: [stored] }] as const,
        [`{"a":[${stored}]}`, z.object({ a: z.array(z.number()) }), REFUSED] as const,
      ],
    ),
    ...["1.10", "1e3", "-0", "12\n", "0.0000001"].flatMap((stored) => [
      [stored, text, stored.trimEnd()] as const,
      [stored, z.number(), Number(stored)] as const,
    ]),
    [BIG, z.string(), BIG],
    [BIG, z.coerce.bigint(), BigInt(BIG)],
    ["12345678901234567000", z.coerce.bigint(), 12345678901234567000n],
    ["1e+23", z.coerce.bigint(), REFUSED],
    ["9007199254740991", z.number(), Number.MAX_SAFE_INTEGER],
    ["0.1", z.unknown(), 0.1],
    ["007", z.string(), "007"],
    ['"123"', z.string(), "123"],
    ["false\n", z.boolean(), false],
    ["null", z.null(), null],
    [`{"a":1.50,"b":"\\" ${BIG}"}`, z.unknown(), { a: 1.5, b: `" ${BIG}` }],
    ["\uFEFFtext", z.string(), "\uFEFFtext"],
    ["\uFEFF[1]", z.unknown(), [1]],
    [Uint8Array.of(0x61, 0xff), z.unknown(), REFUSED],
  ])("%#: %j", async (stored, value, expected) => {
    const folder = nextKey();
    await client.kv.put(`${folder}/in/value`, stored);
    const schema = z.object({ in: z.union([z.object({ value }), z.string()]) });
    const result = await client.liveConfig(folder, schema).then(
      (config) => (config.close(), config.value),
      (error: Error) => error.name,
    );
    expect(result).toEqual(
      expected === REFUSED ? "InvalidConfigError" : { in: { value: expected } },
    );
  });
});

test("a resolver follows the switch of fail-open", async () => {
  const Check = { Name: "ready", ServiceID: "web", Status: "critical" };
  await client.catalog.register({
    Node: "x",
    Address: "10.9.0.1",
    Service: { Service: "web" },
    Check,
  });
  await using resolver = client.resolver("web");
  const counts: number[] = [];
  resolver.subscribe(({ length }) => counts.push(length));
  await cluster.advance("20s");
  for (const value of ["true", "false"]) {
    const Meta = { "fail-open": value };
    await client.config.set({ Kind: "service-defaults", Name: "web", Meta });
    await cluster.advance("6s");
  }
  expect(counts).toEqual([0, 1, 0]);
});
