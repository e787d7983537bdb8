/**
 * Tests Rollcall nodes in a pool with `serf agent` processes, without encryption and with keys of each size: both sides have
 * the same member list, and events, queries and key changes of each side reach the other.
 */
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { waitForMembers, keyringOption, RollcallNode, SerfAgent } from "./serf-testkit.ts";
import { eventually } from "../harness/programs.ts";

const directory = mkdtempSync(join(tmpdir(), "rollcall-serf-"));
afterAll(() => rmSync(directory, { recursive: true }));

const ENCRYPTIONS = [
  { encryption: "no encryption", subnet: 10, keyBytes: 0 },
  { encryption: "AES-128", subnet: 20, keyBytes: 16 },
  { encryption: "AES-192", subnet: 30, keyBytes: 24 },
  { encryption: "AES-256", subnet: 40, keyBytes: 32 },
] as const;

function addressIn(subnet: number, host: number): string {
  return `127.0.51.${subnet + host}`;
}

function keyFile(name: string, key: Uint8Array | undefined): string {
  const path = join(directory, `${name}.keyring`);
  writeFileSync(path, JSON.stringify([Buffer.from(key ?? []).toString("base64")]));
  return path;
}

/** Serf's `-encrypt` flag accepts only keys of 32 bytes, so all keys are read from a file. */
function keyFlags(name: string, key: Uint8Array | undefined): readonly string[] {
  return key === undefined ? [] : [`-keyring-file=${keyFile(name, key)}`];
}

/** Output of `serf query -format=json`. */
interface QueryResult {
  readonly Acks: readonly string[];
  readonly Responses: Readonly<Record<string, string>>;
}

/** Runs a query. Returns `name` for each ack and `name=payload` for each response, sorted. */
async function runQuery({ serf }: RollcallNode, query: string): Promise<readonly string[]> {
  const replies: string[] = [];
  for await (const reply of serf.query(query, bytes(""), { requestAck: true })) {
    replies.push(reply.kind === "ack" ? reply.from : `${reply.from}=${text(reply.payload)}`);
  }
  return replies.toSorted();
}

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const bytes = (content: string): Uint8Array => new Uint8Array(Buffer.from(content));

describe.concurrent("a pool of Serf agents and Rollcall nodes", () => {
  test.each(ENCRYPTIONS)(
    "$encryption: members, events, queries, tags, failures, leaves",
    async (row) => {
      const { encryption, subnet, keyBytes } = row;
      const at = (host: number): string => addressIn(subnet, host);
      const key = keyBytes === 0 ? undefined : new Uint8Array(randomBytes(keyBytes));
      const startSerfAgent = (name: string, host: number, ...flags: readonly string[]): SerfAgent =>
        new SerfAgent(name, at(host), [...keyFlags(`${encryption}-${name}`, key), ...flags]);
      const startRollcallNode = (name: string, host: number): Promise<RollcallNode> =>
        RollcallNode.start(name, at(host), { ...keyringOption(key), tags: { side: "rollcall" } });

      await using serf1 = startSerfAgent("serf-1", 1, "-event-handler=query:uptime=echo -n 35m");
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

      await eventually(
        "all acknowledge the query, and the agent with a handler responds",
        () => runQuery(node1, "uptime"),
        (replies) => replies.join(" ") === "rollcall-1 rollcall-2 serf-1 serf-1=35m serf-2",
      );

      using _subscription = node2.serf.subscribe((event) => {
        if (event.kind !== "query" || event.query.name !== "load") return;
        event.query.respond(bytes(`${text(event.query.payload)}=0.5`));
      });
      const load = [
        "-format=json",
        "-tag=side=^ro",
        "-relay-factor=1",
        "-timeout=2s",
        "load",
        "1m",
      ];
      await eventually(
        "both Rollcall nodes acknowledge the query, and one responds",
        async () => JSON.parse((await serf2.command("query", ...load)).stdout) as QueryResult,
        ({ Acks, Responses }) =>
          Acks.toSorted().join(" ") === "rollcall-1 rollcall-2" &&
          JSON.stringify(Responses) === '{"rollcall-2":"1m=0.5"}',
      );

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
    const at = (host: number): string => addressIn(50, host);
    const [first, second, third] = [16, 24, 32].map((size) => new Uint8Array(randomBytes(size)));
    const base64 = (key?: Uint8Array): string => Buffer.from(key ?? []).toString("base64");
    const serfKeyFile = keyFile("rotated-serf", first);
    const rollcallKeyFile = keyFile("rotated-rollcall", first);
    await using serf1 = new SerfAgent("serf-1", at(1), [`-keyring-file=${serfKeyFile}`]);
    await using serf2 = new SerfAgent("serf-2", at(2), keyFlags("rotated-serf-2", first));
    await using node = await RollcallNode.start("rollcall", at(3), {
      ...keyringOption(first),
      keyringFile: rollcallKeyFile,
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
      const outcome = await eventually(
        "all nodes apply the change",
        change,
        ({ failure }) => failure === undefined,
      );
      expect(outcome).toMatchObject({ nodeCount: 3, responseCount: 3 });
    }
    const listed = (await serf2.command("keys", "-list")).stdout.replaceAll(/\s+/g, " ");
    expect(listed).toContain(`${base64(second)} [3/3]`);
    expect(JSON.parse(readFileSync(serfKeyFile, "utf8"))).toEqual([base64(second)]);

    for (const change of [
      `-install=${base64(third)}`,
      `-use=${base64(third)}`,
      `-remove=${base64(second)}`,
    ]) {
      await eventually(
        `all nodes apply ${change}`,
        () => serf1.command("keys", change),
        ({ code }) => code === 0,
      );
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
    const at = (host: number): string => addressIn(60, host);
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
