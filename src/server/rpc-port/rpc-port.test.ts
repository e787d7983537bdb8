/** Requests to port 8300 from a host that has no credentials. */
import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { testMemory } from "../../limits/testkit.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { DEFAULT_QUERY, ipAddress, requestSnapshot, RpcPool } from "../../rpc/index.ts";
import { kvs } from "../endpoints/testkit.ts";
import { NODE_ID, startBareServer } from "../testkit.ts";

const SERVER = { name: "n1", address: "10.0.0.1:8300" };
const HERE = { datacenter: "", consistency: "default", token: "" } as const;

/** Sends one request of each kind. Returns their errors, or "accepted". */
async function outcomes(
  acl: Partial<typeof testConfig.acl>,
  { body: write } = kvs("set", "a", {}),
): Promise<Record<string, string>> {
  const platform = simPlatform({ seed: 1 });
  const { clock, scheduler } = platform;
  const server = await startBareServer({
    platform,
    config: {
      ...testConfig,
      bindAddr: "10.0.0.1",
      acl: { ...testConfig.acl, ...acl },
    },
  });
  await clock.run(5000);
  const dial = (address: string, signal: AbortSignal) =>
    platform.network.at("10.0.0.9").connect(ipAddress(address), { signal });
  const rpc = new RpcPool({
    memory: testMemory(),
    clock,
    scheduler,
    logger: noLogger,
    datacenter: "dc1",
    dial: (address, _datacenter, signal) => dial(address, signal),
  });
  if (!("DirEnt" in write)) throw new Error("not a KVS command");
  const keyring = { Operation: "list", Key: "", Forwarded: false, RelayFactor: 0 } as const;
  const save = async (): Promise<void> => {
    const stream = await dial(SERVER.address, new AbortController().signal);
    const { archive } = await requestSnapshot(stream, HERE, clock);
    await archive.return();
  };
  const requests: Record<string, () => Promise<unknown>> = {
    write: () => rpc.call(SERVER, "KVS.Apply", write),
    read: () => rpc.call(SERVER, "KVS.Get", { ...DEFAULT_QUERY, Key: "a" }),
    "list gossip keys": () =>
      rpc.call(SERVER, "Internal.KeyringOperation", {
        ...DEFAULT_QUERY,
        ...keyring,
        LocalOnly: true,
      }),
    "save a snapshot": save,
  };
  const results: Record<string, string> = {};
  for (const [name, send] of Object.entries(requests)) {
    const result = send().then(
      () => "accepted",
      (error: Error) => error.message,
    );
    results[name] = await clock.until(result);
  }
  await rpc[Symbol.asyncDispose]();
  await server[Symbol.asyncDispose]();
  return results;
}

test("any host can read and change all data if ACLs are disabled", async () => {
  expect(await outcomes({ enabled: false })).toEqual({
    write: "accepted",
    read: "accepted",
    "list gossip keys": "accepted",
    "save a snapshot": "accepted",
  });
});

test("a host without a token can do nothing if ACLs are enabled and deny by default", async () => {
  expect(await outcomes({ enabled: true, defaultPolicy: "deny" })).toEqual({
    write: expect.stringContaining("lacks permission 'key:write'") as string,
    read: expect.stringContaining("lacks permission 'key:read'") as string,
    "list gossip keys": expect.stringContaining("lacks permission 'keyring:read'") as string,
    "save a snapshot": expect.stringContaining("lacks permission 'acl:write'") as string,
  });
});

test("errors have Consul's texts", async () => {
  const { write } = await outcomes({}, kvs("lock", "a", { Session: NODE_ID }));
  expect(write).toBe(`rpc error making call: raft apply failed: invalid session "${NODE_ID}"`);
});
