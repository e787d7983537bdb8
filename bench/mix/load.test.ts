/** What the load of the mix reports as wrong, after requests whose outcome it does not know. */
import { expect, test, vi } from "vitest";
import type { LoadRequest } from "./http-connection.ts";
import { Keys, Locks } from "./keys.ts";
import { Load } from "./load.ts";
import type { Rates } from "./prepare-mix.ts";
import type { SecureAgent } from "./secure-agent.ts";
import type { SecureCluster } from "./secure-cluster.ts";
import { WatchedState } from "./watched-state.ts";

const APPLICATIONS = [{ name: "web", size: 1, team: "team", token: "" }];

/** A store with one key, which is correct unless a test changes it. */
class FakeStore {
  entry = { Value: btoa("0"), ModifyIndex: 1, Session: "" };
  readonly sessions = new Set<string>();
  /** The next matching request fails, after its effect if `isApplied`. */
  fault: { path: RegExp; isApplied: boolean } | undefined;
  isBroken = false;

  async send(request: LoadRequest) {
    const fault = this.fault?.path.test(request.path) === true ? this.fault : undefined;
    if (fault === undefined) return { text: JSON.stringify(this.#apply(request)) };
    this.fault = undefined;
    if (fault.isApplied) this.#apply(request);
    throw new Error("no response");
  }

  #apply({ path, body }: LoadRequest): unknown {
    const { entry, sessions, isBroken } = this;
    const [, verb, argument = ""] = /(create|info|cas|acquire|release)[=/]?(\w*)/.exec(path) ?? [];
    if (verb === undefined) return [entry];
    if (verb === "create") return { ID: [...sessions.add(`s${sessions.size}`)].at(-1) };
    if (verb === "info") return sessions.has(argument) ? [{ ID: argument }] : [];

    if (verb === "cas") {
      if (Number(argument) !== entry.ModifyIndex) return false;
      if (isBroken) return true;
      entry.Value = btoa(String(body));
    } else {
      const isFree = verb === "acquire" && (entry.Session === "" || isBroken);
      if (!isFree && entry.Session !== argument) return false;
      entry.Session = verb === "acquire" ? argument : "";
    }
    entry.ModifyIndex += 1;
    return true;
  }
}

async function setUp(kind: "keys" | "locks") {
  const store = new FakeStore();
  const wrong: string[] = [];
  const load = new Load({ limitMs: -1, onError: () => {}, onWrong: (text) => wrong.push(text) });
  const repeat = vi.spyOn(load, "repeat").mockImplementation(() => {});
  const agents = [{ http: store } as unknown as SecureAgent];

  using _start = vi.spyOn(WatchedState.prototype, "start").mockResolvedValue(0);
  const records = new (kind === "keys" ? Keys : Locks)(load, agents, APPLICATIONS, 1);
  const cluster = { transact: () => {}, manage: () => [store.entry] };
  await records.create(cluster as unknown as SecureCluster);
  records.run({} as Rates);

  const run = async (...names: string[]) => {
    for (const name of names) {
      const operation = repeat.mock.calls.find(([known]) => known === name)?.[2];
      if (operation === undefined) throw new Error(`${name} is no operation`);
      await operation(0).catch(() => {});
    }
  };
  return { store, load, wrong, run };
}

test.each([true, false])("goes on after a failed write (applied: %s)", async (isApplied) => {
  const { store, wrong, run } = await setUp("keys");
  store.fault = { path: /cas/, isApplied };
  await run("KV write", "KV write", "KV read");
  expect(wrong).toEqual([]);
  expect(atob(store.entry.Value).trim()).toBe("2");
});

test("does not expect a write that failed after the load had stopped", async () => {
  const { store, load, wrong, run } = await setUp("keys");
  store.fault = { path: /cas/, isApplied: false };
  load.stop();
  await run("KV write");
  expect(wrong).toEqual([]);
});

test("reports an acknowledged write that is lost", async () => {
  const { store, wrong, run } = await setUp("keys");
  store.isBroken = true;
  await run("KV write");
  expect(wrong).toEqual(["/v1/kv/team/config/0: read version 0 after version 1"]);
});

test.each([true, false])("repeats a failed handover (applied: %s)", async (isApplied) => {
  const { store, wrong, run } = await setUp("locks");
  store.fault = { path: /release/, isApplied };
  await run("handover", "handover");
  expect(wrong).toEqual([]);
  expect(store.entry.Session).toBe("s1");
});

test("an expired session holds no lock", async () => {
  const { store, wrong, run } = await setUp("locks");
  store.sessions.delete("s0");
  store.entry.Session = "";
  await run("handover");
  expect(wrong).toEqual([]);
});

test("reports a lock that is granted twice", async () => {
  const { store, wrong, run } = await setUp("locks");
  await run("handover");
  store.isBroken = true;
  await run("handover");
  expect(wrong).toEqual(["/v1/kv/team/locks/0: two sessions hold the lock"]);
});
