/** Gives a server a history of seven days, by running it in this process with an earlier clock. */
import { Client } from "@rollcall/client";
import { nodePlatform } from "../../../../src/platform/node/index.ts";
import { startAgentWithFlags } from "../../harness/embedded-agent.ts";
import { createDirectory, eventually, nextAddress } from "../../harness/index.ts";
import { MIDNIGHT_WALL_MS, type UiAgentOptions } from "./setting.ts";

const HOUR_MS = 3_600_000;
export const WEEK_FOLDER = "archive/";

/** The times of the changes: every 12 hours, and the last ones on both sides of midnight. */
export const WEEK_WALL_MS: readonly number[] = [
  ...Array.from({ length: 14 }, (_, at) => MIDNIGHT_WALL_MS - (162 - 12 * at) * HOUR_MS),
  MIDNIGHT_WALL_MS - 1000,
  MIDNIGHT_WALL_MS + 1,
];

/**
 * Adds a key and changes the health of an instance at each of these times, and removes them, so
 * that tests find the state that they expect.
 *
 * @returns the options with which the server starts again
 */
export async function recordWeek({ name, flags = [], token = "" }: UiAgentOptions) {
  const [address, dataDirectory] = [nextAddress(), createDirectory()];
  const platform = nodePlatform();
  let nowWallMs = Math.min(...WEEK_WALL_MS);
  const clock = { ...platform.clock, wallMs: () => nowWallMs };
  const place = [`-node=${name}`, `-bind=${address}`, `-client=${address}`];
  await using _agent = await startAgentWithFlags(
    ["-server", "-bootstrap", `-data-dir=${dataDirectory}`, ...place, ...flags],
    { platform: { ...platform, clock } },
  );

  const { kv, catalog } = new Client({ address: `http://${address}:8500`, token });
  await eventually(
    `${name} accepts writes`,
    () => kv.put(`${WEEK_FOLDER}start`, ""),
    () => true,
  );
  const node = { Node: "archive-1", Address: "127.0.0.1" };
  for (const [at, wallMs] of WEEK_WALL_MS.entries()) {
    nowWallMs = wallMs;
    await kv.put(`${WEEK_FOLDER}release-${at}`, "1");
    const Status = at % 2 === 0 ? "passing" : "critical";
    const Check = { Name: "ready", ServiceID: "archive", Status };
    await catalog.register({ ...node, Service: { Service: "archive" }, Check });
  }
  await kv.deleteTree(WEEK_FOLDER);
  await catalog.deregister(node);
  return { address, dataDirectory };
}
