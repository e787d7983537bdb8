import { describe, expect, test } from "vitest";
import { DEFAULT_AUTOPILOT, VERSION } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { PoolMember, RemoteServer } from "../../rpc/index.ts";
import { requireSafeLeave, waitForRemoval, type LeaveOptions } from "./leave.ts";
import { ServerLookup } from "../routing/server-lookup.ts";

type Tags = PoolMember["tags"];

const CURRENT = { ft_pv: "1", rollcall: VERSION };
const SERVER = { role: "consul", dc: "dc1", port: "8300", build: "1.16.4", vsn: "2" };

/** Prepares the leave of the first of three voters, which nobody removes. */
function prepareLeave(tagsOfSecond: Tags, statusOfThird: PoolMember["status"]) {
  const { clock } = simPlatform({ seed: "leave" });
  const pool = [CURRENT, tagsOfSecond, CURRENT].map((tags, at): PoolMember => ({
    name: `s${at + 1}`,
    address: `10.0.0.${at + 1}`,
    tags: { ...SERVER, ...tags, id: `s${at + 1}` },
    status: at === 2 ? statusOfThird : "alive",
    protocol: { current: 2, min: 1, max: 5 },
  }));
  const members = pool.map((one) => ({
    id: one.name,
    address: `${one.address}:8300`,
    isVoter: true,
  }));
  const peers = members.map(({ address }) => address);
  const call = ({ address }: RemoteServer, method: string) =>
    address === "10.0.0.3:8300" && statusOfThird !== "alive"
      ? Promise.reject(new Error("connection refused"))
      : Promise.resolve(method === "Status.Peers" ? peers : { Condition: "" });

  const warnings: string[] = [];
  const options = {
    clock,
    logger: { warn: (text: string) => warnings.push(text) },
    drainMs: 5000,
    consensus: { members, condition: { kind: "current" } },
    lookup: new ServerLookup(clock, "dc1", pool),
    rpc: { call },
    ownId: "s1",
    policy: () => DEFAULT_AUTOPILOT,
  } as unknown as LeaveOptions;
  return { clock, options, warnings };
}

const checkLeave = (...args: Parameters<typeof prepareLeave>): Promise<void> =>
  requireSafeLeave(prepareLeave(...args).options);

test("allows a leave beside a failed voter if the remaining server will demote it", async () => {
  await expect(checkLeave(CURRENT, "failed")).resolves.toBeUndefined();
});

describe("if a remaining server runs Consul", () => {
  test("refuses a leave beside a failed voter", async () => {
    await expect(checkLeave({}, "failed")).rejects.toThrow("First bring back s3");
  });

  test.each(["alive", "left"] as const)(
    "allows a leave beside a voter with the status %s",
    async (status) => {
      await expect(checkLeave({}, status)).resolves.toBeUndefined();
    },
  );
});

describe("a voter that the leader does not remove", () => {
  test("stops after 45 seconds with a warning, if the quorum does not need it", async () => {
    const { clock, options, warnings } = prepareLeave(CURRENT, "alive");
    const outcomes: string[] = [];
    void waitForRemoval(options).then(() => outcomes.push("stops"));

    await clock.run(44_000);
    expect(outcomes).toEqual([]);

    await clock.run(2000);
    expect(outcomes).toEqual(["stops"]);
    expect(warnings).toEqual([expect.stringContaining("still counts toward the quorum")]);
  });

  test("refuses to stop if the quorum needs it", async () => {
    const { clock, options, warnings } = prepareLeave(CURRENT, "failed");
    const outcome = waitForRemoval(options).catch((error: unknown) => error);

    await clock.run(46_000);
    expect(await outcome).toHaveProperty("message", expect.stringContaining("needs its vote"));
    expect(warnings).toEqual([]);
  });
});
