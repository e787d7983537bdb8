import { expect, test } from "vitest";
import { lineLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { EventLog } from "./event-log.ts";

test("an unreachable peer causes one error a minute", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line.replace(/^\S+ /, ""));
  const logger = lineLogger({ clock, level: "info", json: false, write });
  const log = new EventLog({ clock, logger, id: "a", addressOf: (id) => `${id}:8300` });

  for (const peer of ["b", "b", "c", "b"]) log.sendFailed(peer, "heartbeat", new Error("EOF"));
  await clock.run(60_000);
  log.sendFailed("b", "heartbeat", new Error("EOF"));

  expect(lines).toEqual([
    "[ERROR] failed to heartbeat to: peer=b:8300 error=EOF",
    "[ERROR] failed to heartbeat to: peer=c:8300 error=EOF",
    "[ERROR] failed to heartbeat to: peer=b:8300 error=EOF omitted=2",
  ]);
});
