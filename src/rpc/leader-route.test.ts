import { expect, test } from "vitest";
import { heapFull } from "../limits/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { errorOfText, notSent, serverRateLimited, unknownOutcome } from "./call-failure.ts";
import { LeaderRoute } from "./leader-route.ts";

const follower = { name: "follower", address: "follower:8300" };
const leader = { name: "leader", address: "leader:8300" };

function startRoute({ isReachable = true } = {}) {
  const { clock } = simPlatform({ seed: "route" });
  const asked: string[] = [];
  const route = new LeaderRoute({
    clock,
    servers: { all: [follower, leader], current: follower, voter: follower },
    findLeader: async ({ name }) => {
      asked.push(name);
      return isReachable || name !== "leader" ? leader.address : "";
    },
    waitForLeader: async () => {},
    closeIfSilent: () => {},
    closeIfIdle: () => {},
  });
  const writeFor = async (seconds: number, perSecond: number): Promise<void> => {
    for (let count = 0; count < seconds * perSecond; count += 1) {
      await route.write(follower, async () => {});
      await clock.run(1000 / perSecond);
    }
  };
  return { route, asked, writeFor };
}

test.each([
  [notSent("connection refused"), "leader follower follower"],
  [errorOfText("No cluster leader"), "leader follower follower"],
  [errorOfText(heapFull().message), "leader follower follower"],
  [errorOfText(serverRateLimited("later").message), "leader follower follower"],
  [unknownOutcome("EOF"), "leader failed follower"],
  [errorOfText("leadership lost while committing log"), "leader failed follower"],
  [errorOfText("Permission denied"), "leader failed leader failed"],
])("after the leader's error %s, two writes go to: %s", async (error, expected) => {
  const { route, writeFor } = startRoute();
  await writeFor(1, 100);
  const events: string[] = [];
  for (let count = 0; count < 2; count += 1) {
    await route
      .write(follower, async ({ name }) => {
        events.push(name);
        if (name === "leader") throw error;
      })
      .catch(() => events.push("failed"));
  }
  expect(events.join(" ")).toBe(expected);
});

test("does not look for the leader for occasional writes, however many there are", async () => {
  const { asked, writeFor } = startRoute();
  await writeFor(20, 40);
  expect(asked).toEqual([]);
});

test("tries only once a minute to connect to a leader that it cannot reach", async () => {
  const { asked, writeFor } = startRoute({ isReachable: false });
  await writeFor(70, 100);
  expect(asked.filter((name) => name === "leader")).toHaveLength(2);
});
