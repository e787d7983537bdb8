import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { startTestAgent, writeFile } from "./testkit.ts";

const HOUR_MS = 3_600_000;
const CLIENT = ["-data-dir=/data", "-bind=127.0.0.1"];
const SERVER = [...CLIENT, "-server", "-bootstrap-expect=3"];

/** Runs an agent, and returns the error of its next start, or "started". */
async function restart(hcl: string, runsH: number, stopsH: number, argv = SERVER): Promise<string> {
  const platform = simPlatform({ seed: 1 });
  {
    await using _first = await startTestAgent(hcl, { platform, argv });
    await platform.clock.run(1000);
    platform.clock.jumpWall(runsH * HOUR_MS);
    if (runsH > 0) await platform.clock.run(HOUR_MS);
  }
  platform.clock.jumpWall(stopsH * HOUR_MS);
  try {
    await using _second = await startTestAgent(hcl, { platform, argv });
    return "started";
  } catch (error) {
    return (error as Error).message;
  }
}

test("a server does not start after it was stopped for longer than server_rejoin_age_max", async () => {
  expect(await restart("", 0, 167)).toBe("started");
  expect(await restart("", 0, 169)).toContain("server_rejoin_age_max (168h0m0s)");
  expect(await restart('server_rejoin_age_max = "200h"', 0, 169)).toBe("started");
});

test("the time for which a server ran does not count", async () => {
  expect(await restart("", 500, 1)).toBe("started");
});

test("a client starts after any time", async () => {
  expect(await restart("", 0, 1000, CLIENT)).toBe("started");
});

test("a server starts if the file is empty, as Consul can leave it after a crash", async () => {
  const platform = simPlatform({ seed: 1 });
  await writeFile(platform, "/data/server_metadata.json", "");
  await using running = await startTestAgent("", { platform, argv: SERVER });
  expect(running.agent.config.server).toBe(true);
});
