/**
 * Tests Rollcall nodes in a pool with `serf agent` processes, without encryption and with keys of
 * each size: both sides have the same member list, and events, queries and key changes of each side
 * reach the other.
 *
 * @module-tag serf
 * @module-tag ci
 */
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { WAN_PROFILE } from "../../../src/gossip/index.ts";
import { waitForMembers, keyringOption, RollcallNode, SerfAgent } from "./serf-testkit.ts";
import { createDirectory, DEADLINE_MS, eventually, nextAddress } from "../harness/index.ts";

const ENCRYPTIONS = [
  { encryption: "no encryption", keyBytes: 0 },
  { encryption: "AES-128", keyBytes: 16 },
  { encryption: "AES-192", keyBytes: 24 },
  { encryption: "AES-256", keyBytes: 32 },
] as const;

/** Returns a function that returns the same new address for the same number. */
function createAddresses(): (host: number) => string {
  const addresses: string[] = [];
  return (host) => (addresses[host] ??= nextAddress());
}

function keyFile(key: Uint8Array | undefined): string {
  const path = join(createDirectory(), "keyring");
  writeFileSync(path, JSON.stringify([Buffer.from(key ?? []).toString("base64")]));
  return path;
}

/** Serf's `-encrypt` flag accepts only keys of 32 bytes, so all keys are read from a file. */
function keyFlags(key: Uint8Array | undefined): readonly string[] {
  return key === undefined ? [] : [`-keyring-file=${keyFile(key)}`];
}

/** Output of `serf query -format=json`. */
interface QueryResult {
  readonly Acks: readonly string[];
  readonly Responses: Readonly<Record<string, string>>;
}

/**
 * Runs a query until it has `count` replies. Returns `name` for each ack and `name=payload` for
 * each response, sorted.
 */
async function runQuery(
  { serf }: RollcallNode,
  query: string,
  count: number,
): Promise<readonly string[]> {
  const replies: string[] = [];
  for await (const reply of serf.query(query, bytes(""), {
    requestAck: true,
    timeoutMs: DEADLINE_MS,
  })) {
    replies.push(reply.kind === "ack" ? reply.from : `${reply.from}=${text(reply.payload)}`);
    if (replies.length === count) break;
  }
  return replies.toSorted();
}

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const bytes = (content: string): Uint8Array => new Uint8Array(Buffer.from(content));

describe.concurrent("a pool of Serf agents and Rollcall nodes", () => {
  test.each(ENCRYPTIONS)(
    "$encryption: members, events, queries, tags, failures, leaves",
    async ({ keyBytes }) => {
      const at = createAddresses();
      const key = keyBytes === 0 ? undefined : new Uint8Array(randomBytes(keyBytes));
      const startSerfAgent = (name: string, host: number, ...flags: readonly string[]): SerfAgent =>
        new SerfAgent(name, at(host), [...keyFlags(key), ...flags]);
      const startRollcallNode = (name: string, host: number): Promise<RollcallNode> =>
        RollcallNode.start(name, at(host), { ...keyringOption(key), tags: { side: "rollcall" } });

      await using serf1 = startSerfAgent("serf-1", 1, "-event-handler=query:uptime=echo -n 35m");
      // oxlint-disable-next-line clusters/use-the-starter -- an agent of Serf
      await using serf2 = startSerfAgent("serf-2", 2, `-retry-join=${at(1)}`, "-tag=side=serf");
      await using node1 = await startRollcallNode("rollcall-1", 3);
      await using node2 = await startRollcallNode("rollcall-2", 4);
      await Promise.all([serf1.waitUntilReady(), serf2.waitUntilReady()]);
      await node1.serf.join([at(1)]);
      expect((await serf1.command("join", at(4))).code).toBe(0);
      const all = [serf1, serf2, node1, node2];
      await waitForMembers(all, {
        "serf-1": "alive",
        "serf-2": "alive side=serf",
        "rollcall-1": "alive side=rollcall",
        "rollcall-2": "alive side=rollcall",
      });

      await serf2.command("event", "-coalesce=false", "deploy", "v1");
      node2.serf.fireEvent("restart", bytes("now"));
      await serf1.waitForLog("Received event: user-event: restart");
      await eventually(
        "both Rollcall nodes receive both events",
        async () => [node1.userEvents.toSorted(), node2.userEvents.toSorted()],
        (received) => received.every((events) => events.join(" ") === "deploy:v1 restart:now"),
      );

      // All acknowledge the query, and the agent with a handler responds.
      expect((await runQuery(node1, "uptime", 5)).join(" ")).toBe(
        "rollcall-1 rollcall-2 serf-1 serf-1=35m serf-2",
      );

      using _subscription = node2.serf.subscribe((event) => {
        if (event.kind !== "query" || event.query.name !== "load") return;
        event.query.respond(bytes(`${text(event.query.payload)}=0.5`));
      });
      const load = [
        "-format=json",
        "-tag=side=^ro",
        "-relay-factor=1",
        "-timeout=10s",
        "load",
        "1m",
      ];
      const { Acks, Responses } = JSON.parse(
        (await serf2.command("query", ...load)).stdout,
      ) as QueryResult;
      expect(Acks.toSorted()).toEqual(["rollcall-1", "rollcall-2"]);
      expect(Responses).toEqual({ "rollcall-2": "1m=0.5" });

      await Promise.all([
        node1.serf.setTags({ side: "rollcall", role: "web" }),
        serf1.command("tags", "-set=role=db"),
      ]);
      await waitForMembers(all, {
        "rollcall-1": "alive role=web side=rollcall",
        "serf-1": "alive role=db",
      });

      await Promise.all([serf2.program.kill("SIGKILL"), node2[Symbol.asyncDispose]()]);
      await waitForMembers([serf1, node1], {
        "serf-2": "failed side=serf",
        "rollcall-2": "failed side=rollcall",
      });
      // oxlint-disable-next-line clusters/use-the-starter -- an agent of Serf
      await using restartedSerf2 = startSerfAgent("serf-2", 2, `-retry-join=${at(3)}`);
      await using restartedNode2 = await startRollcallNode("rollcall-2", 4);
      await restartedSerf2.waitUntilReady();
      await restartedNode2.serf.join([at(1)]);
      await waitForMembers([serf1, node1, restartedSerf2, restartedNode2], {
        "serf-2": "alive",
        "rollcall-2": "alive side=rollcall",
      });

      await Promise.all([restartedSerf2.command("leave"), restartedNode2.serf.leave()]);
      await waitForMembers([serf1, node1], {
        "serf-2": "left",
        "rollcall-2": "left side=rollcall",
      });
    },
  );

  test("rotates the encryption key from a Rollcall node, and from a Serf agent", async () => {
    const at = createAddresses();
    const [first, second, third] = [16, 24, 32].map((size) => new Uint8Array(randomBytes(size)));
    const base64 = (key?: Uint8Array): string => Buffer.from(key ?? []).toString("base64");
    const serfKeyFile = keyFile(first);
    const rollcallKeyFile = keyFile(first);
    // The WAN profile waits longest for the responses to a key change.
    await using serf1 = new SerfAgent("serf-1", at(1), [
      "-profile=wan",
      `-keyring-file=${serfKeyFile}`,
    ]);
    await using serf2 = new SerfAgent("serf-2", at(2), ["-profile=wan", ...keyFlags(first)]);
    await using node = await RollcallNode.start("rollcall", at(3), {
      ...keyringOption(first),
      keyringFile: rollcallKeyFile,
      profile: WAN_PROFILE,
    });
    await Promise.all([serf1.waitUntilReady(), serf2.waitUntilReady()]);
    await node.serf.join([at(1), at(2)]);
    await waitForMembers([serf1, serf2, node], {
      "serf-1": "alive",
      "serf-2": "alive",
      rollcall: "alive",
    });

    const { keys } = node.serf;
    const keyChanges = [
      () => keys.install(second ?? new Uint8Array()),
      () => keys.use(second ?? new Uint8Array()),
      () => keys.remove(first ?? new Uint8Array()),
    ];
    for (const change of keyChanges) {
      expect(await change()).toMatchObject({ failure: undefined, nodeCount: 3, responseCount: 3 });
    }
    const listed = (await serf2.command("keys", "-list")).stdout.replaceAll(/\s+/g, " ");
    expect(listed).toContain(`${base64(second)} [3/3]`);
    expect(JSON.parse(readFileSync(serfKeyFile, "utf8"))).toEqual([base64(second)]);

    for (const change of [
      `-install=${base64(third)}`,
      `-use=${base64(third)}`,
      `-remove=${base64(second)}`,
    ]) {
      expect(await serf1.command("keys", change), change).toMatchObject({ code: 0 });
    }
    expect(JSON.parse(readFileSync(rollcallKeyFile, "utf8"))).toEqual([base64(third)]);
    expect(await keys.list()).toMatchObject({
      failure: undefined,
      keys: new Map([[base64(third), 3]]),
      primaryKeys: new Map([[base64(third), 3]]),
    });

    await serf1.command("event", "encrypted", "new key");
    await eventually(
      "the Rollcall node decrypts an event with the new key",
      async () => node.userEvents,
      (received) => received.includes("encrypted:new key"),
    );
  });

  test("exchanges three kilobytes of earlier events in a join, in both directions", async () => {
    const at = createAddresses();
    await using serfAgent = new SerfAgent("serf", at(1), []);
    await using node = await RollcallNode.start("rollcall", at(2));
    await serfAgent.waitUntilReady();
    const payloadOf = (index: number): string => `${index}-${"payload ".repeat(40)}`;
    const indexes = Array.from({ length: 10 }, (_, index) => index);
    for (const index of indexes) {
      node.serf.fireEvent(`rollcall-${index}`, bytes(payloadOf(index)));
      await serfAgent.command("event", "-coalesce=false", `serf-${index}`, payloadOf(index));
    }

    await node.serf.join([at(1)]);
    const serfEvents = indexes.map((index) => `serf-${index}:${payloadOf(index)}`);
    expect(node.userEvents).toEqual(expect.arrayContaining(serfEvents));

    await eventually(
      "the event queues are empty",
      async () => (await serfAgent.command("info")).stdout + JSON.stringify(node.serf.stats()),
      (stats) => stats.includes("event_queue = 0") && stats.includes('"event_queue":0'),
    );

    await using late = new SerfAgent("late", at(3), []);
    await late.waitUntilReady();
    expect((await late.command("join", "-replay", at(2))).code).toBe(0);
    for (const index of indexes) {
      await late.waitForLog(`Received event: user-event: rollcall-${index}`);
      await late.waitForLog(`Received event: user-event: serf-${index}`);
    }
  });
});
