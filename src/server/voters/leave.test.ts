import { describe, expect, test } from "vitest";
import { DEFAULT_AUTOPILOT, VERSION } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { PoolMember, RemoteServer } from "../../rpc/index.ts";
import { requireSafeLeave, type LeaveOptions } from "./leave.ts";
import { ServerLookup } from "../routing/server-lookup.ts";

type Tags = PoolMember["tags"];

const CURRENT = { ft_pv: "1", rollcall: VERSION };
const SERVER = { role: "consul", dc: "dc1", port: "8300", build: "1.16.4", vsn: "2" };

/** Checks the leave of the first of three voters. */
function checkLeave(tagsOfSecond: Tags, statusOfThird: PoolMember["status"]): Promise<void> {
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
  const call = ({ address }: RemoteServer) =>
    address === "10.0.0.3:8300" && statusOfThird !== "alive"
      ? Promise.reject(new Error("connection refused"))
      : Promise.resolve({ Condition: "" });

  return requireSafeLeave({
    consensus: { members, condition: { kind: "current" } },
    lookup: new ServerLookup(clock, "dc1", pool),
    rpc: { call },
    ownId: "s1",
    policy: () => DEFAULT_AUTOPILOT,
  } as unknown as LeaveOptions);
}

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
