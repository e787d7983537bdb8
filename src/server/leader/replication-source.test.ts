/** Which source a copy follows, after each thing that can happen to the source. */
import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import type { Command } from "../../model/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";
import { Store } from "../state/index.ts";
import { OtherSourceError, sourceDelegate } from "./replication-source.ts";

/** The cluster ID, the ID in the state, the epoch and the trust domain. */
type Source = readonly [string, string, string, string];

const [EARLY, LATE] = ["1000000001", "1000000002"];
const FIRST: Source = ["a", "a", EARLY, "x"];
const CONSUL: Source = ["", "", "", "x"];
const EMPTY: Source = ["b", "b", LATE, "y"];
const RESTORED: Source = ["b", "a", `${LATE}r`, "x"];

const delegateOf = ([ClusterID, FirstClusterID, Epoch, TrustDomain]: Source): Delegate => ({
  async call(method) {
    if (method !== "Status.Identity") {
      return { value: { TrustDomain }, meta: { Index: 5 } } as never;
    }
    if (ClusterID !== "") return { ClusterID, FirstClusterID, Epoch, TrustDomain } as never;
    throw new RollcallError("request/refused", `rpc: can't find method ${method}`);
  },
});

test.each<[string, boolean, ...Source[]]>([
  ["was migrated from Consul", true, CONSUL, FIRST],
  ["went back to Consul", true, FIRST, CONSUL],
  [
    "lost its epoch in a rollback, and was upgraded again",
    true,
    FIRST,
    CONSUL,
    ["a", "a", "", "x"],
  ],
  ["has lost its cluster-id file", true, FIRST, ["b", "a", LATE, "x"]],
  ["has another trust domain", true, FIRST, ["a", "a", EARLY, "y"]],
  ["was rebuilt and restored", true, FIRST, EMPTY, RESTORED],
  ["was restored from a backup of Rollcall 3", true, FIRST, EMPTY, ["b", "b", `${LATE}r`, "x"]],
  ["is empty", false, FIRST, EMPTY],
  ["is empty, and has a fixed trust domain", false, FIRST, ["b", "b", LATE, "x"]],
  ["is empty, and ran Consul before", false, CONSUL, EMPTY],
  ["is empty, and runs Consul", false, FIRST, ["", "", "", "y"]],
  ["is an old server after a restore", false, FIRST, RESTORED, FIRST],
  ["is an old server after a restore and a rollback", false, RESTORED, ["b", "a", "", "x"], FIRST],
])("a source that %s is followed: %s", async (_, isFollowed, ...sources) => {
  const store = new Store();
  let index = 0;
  const apply = async (command: Command) => void store.apply((index += 1), command);
  let refusal: unknown;
  for (const source of sources) {
    const delegate = sourceDelegate({ store, apply, delegate: delegateOf(source) }, "dc1");
    refusal = await delegate.call("Status.Leader", { Datacenter: "dc1" }).then(
      () => {},
      (error) => error,
    );
  }
  expect(refusal).toEqual(isFollowed ? undefined : new OtherSourceError("dc1"));
});

test("after an interruption, another source is refused without a blocking query", async () => {
  const store = new Store();
  const apply = async (command: Command) => void store.apply(1, command);
  let current = delegateOf(FIRST);
  const source: Delegate = { call: (...call) => current.call(...call) };
  const delegate = sourceDelegate({ store, apply, delegate: source }, "dc1");
  const call = () => delegate.call("Status.Leader", { Datacenter: "dc1" });
  await call();
  current = { call: () => Promise.reject(new Error("down")) };
  await expect(call()).rejects.toThrow("down");
  current = {
    call: (method, ...rest) =>
      method === "Status.Identity" ? delegateOf(EMPTY).call(method, ...rest) : expect.unreachable(),
  };
  await expect(call()).rejects.toThrow(OtherSourceError);
});

test("asks for the identity again only when another process may have answered", async () => {
  const store = new Store();
  const apply = async (command: Command) => void store.apply(1, command);
  let [source, route, askedCount] = [FIRST, "first", 0];
  const delegate: Delegate = {
    call(method, args) {
      if (method === "Status.Identity") askedCount += 1;
      return delegateOf(source).call(method, args);
    },
  };
  const copy = sourceDelegate({ store, apply, delegate, routeTo: () => route }, "dc1");
  const read = () => copy.call("Status.Leader", { Datacenter: "dc1" });
  for (let count = 0; count < 3; count += 1) await read();
  expect(askedCount).toBe(1);

  source = EMPTY;
  const blocking = { ...DEFAULT_QUERY, MinQueryIndex: 6 };
  await expect(copy.call("ConnectCA.Roots", blocking)).rejects.toThrow(OtherSourceError);
  source = FIRST;
  await read();

  [source, route] = [EMPTY, "second"];
  await expect(read()).rejects.toThrow(OtherSourceError);
  await expect(read()).rejects.toThrow(OtherSourceError);
});
