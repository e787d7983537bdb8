/**
 * The storage quota counts an estimate. This compares it with the memory that the records really
 * need.
 *
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { decodeConfigEntry, normalizeConfigEntry } from "../../../src/mesh/config-entries/index.ts";
import {
  DEFAULT_SERVICE,
  ZERO_TOKEN,
  type Command,
  type NodeService,
} from "../../../src/model/index.ts";
import { collectGarbage } from "../../../src/platform/testkit.ts";
import { kvs, register, session } from "../../../src/server/endpoints/testkit.ts";
import {
  aclCommand,
  configEntryCommand,
  decodeCommand,
  encodeCommand,
  finishMigrationCommand,
  Store,
} from "../../../src/server/state/index.ts";

const FILLED_BYTES = 8 * 2 ** 20;

const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const uuidOf = (i: number): string => `11111111-1111-4111-8111-${String(i).padStart(12, "0")}`;
const instance = (i: number, fields: Partial<NodeService>, checkCount = 1): Command => {
  const ID = `instance-${i}`;
  const service = { ID, Service: `service-${i % 100}`, Address: `10.1.${i % 250}.1`, ...fields };
  const check = { Name: "HTTP check", ServiceID: ID, Status: "passing", Output: "200 OK" } as const;
  const checks = listOf(checkCount, (at) => ({ ...check, CheckID: `service:${ID}:${at}` }));
  return register(`node-${i % 100}`, { service, checks });
};
const proxy = (i: number, Config: unknown): Command => {
  const Proxy = { ...DEFAULT_SERVICE.Proxy, DestinationServiceName: "web", Config };
  return instance(i, { Kind: "connect-proxy", Proxy: Proxy as NodeService["Proxy"] }, 0);
};
const entry = (fields: object): Command =>
  configEntryCommand("upsert", normalizeConfigEntry(decodeConfigEntry(JSON.stringify(fields))));
const intentions = (i: number, count: number): Command => {
  const Sources = listOf(count, (at) => ({ Name: `source-${i}-${at}`, Action: "allow" }));
  return entry({ Kind: "service-intentions", Name: `service-${i}`, Sources });
};
const tagsOf = (i: number): string[] => listOf(200, (at) => `traefik.http.routers.r${i}.rule${at}`);

const WRITES: Readonly<Record<string, (i: number) => Command | readonly Command[]>> = {
  "small keys": (i) => kvs("set", `app/config/${i}`, { Value: new Uint8Array(10) }),
  "large values": (i) => kvs("set", `app/${i}`, { Value: new Uint8Array(20_000).fill(1) }),
  "long keys beyond Latin-1": (i) => kvs("set", `${i}/${"ж".repeat(2000)}`),
  tombstones: (i) => [kvs("set", `app/config/${i}`), kvs("delete", `app/config/${i}`)],
  sessions: (i) => session("create", { ID: uuidOf(i), Node: "node-0", TTL: "10s" }),
  instances: (i) => instance(i, { Tags: ["v1", "http"], Meta: { version: "1.2.3" } }),
  "instances with the same 200 tags": (i) => instance(i, { Tags: tagsOf(0) }),
  "instances with 200 tags of their own": (i) => instance(i, { Tags: tagsOf(i) }),
  "proxy settings with texts": (i) => proxy(i, { envoy_listener_json: "x".repeat(5000) }),
  "proxy settings with empty maps": (i) => proxy(i, { maps: listOf(500, () => ({})) }),
  "proxy settings with empty lists": (i) => proxy(i, { lists: listOf(500, () => []) }),
  "proxy settings with numbers as keys": (i) =>
    proxy(i, { maps: listOf(500, () => ({ 1000: 1 })) }),
  "service defaults": (i) => entry({ Kind: "service-defaults", Name: `s${i}`, Protocol: "http" }),
  "intentions with one source": (i) => intentions(i, 1),
  "intentions with 100 sources": (i) => intentions(i, 100),
  tokens: (i) => aclCommand.setToken({ ...ZERO_TOKEN, AccessorID: uuidOf(i), SecretID: uuidOf(i) }),
};

async function usedBytes(): Promise<number> {
  collectGarbage();
  // V8 frees buffers after the collection.
  await new Promise(setImmediate);
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

test.each(Object.entries(WRITES))(
  "the size of %s is right within a factor of two",
  async (_, write) => {
    const store = new Store();
    const commit = (command: Command): void => {
      const result = store.apply(
        store.lastIndex + 1,
        decodeCommand(encodeCommand(command)) ?? command,
      );
      if (result.kind === "refused") throw result.error;
    };
    commit(finishMigrationCommand());
    commit(register("node-0"));
    const before = await usedBytes();
    for (let i = 0; store.sizeBytes < FILLED_BYTES; i += 1) [write(i)].flat().forEach(commit);
    const ratio = ((await usedBytes()) - before) / store.sizeBytes;
    expect(ratio).toBeGreaterThan(0.5);
    expect(ratio).toBeLessThan(2);
  },
);
