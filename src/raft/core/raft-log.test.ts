import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import type { Entry } from "./entry.ts";
import { EMPTY_LOG, RaftLog } from "./raft-log.ts";

test("entries that were removed from the recent ones use no memory", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const log = new RaftLog(EMPTY_LOG);
  const references = Array.from({ length: 100 }, (_, at) => {
    const entry: Entry = {
      index: at + 1,
      term: 1,
      type: "command",
      data: new Uint8Array(10_000),
    };
    log.append([entry]);
    log.trimRecent(entry.index, 35_000);
    return new WeakRef(entry);
  });
  await yieldToEventLoop();
  collect();
  const alive = references.flatMap((reference) => reference.deref()?.index ?? []);
  expect(alive).toEqual([98, 99, 100]);
  expect(log.recent(98, 10, Infinity)).toHaveLength(3);
});
