/**
 * The state machine applies everything that Consul 1.16.4 can log. It replays recorded logs of
 * Consul servers, and must have Consul's state after each step.
 *
 * `RECORD=1` rewrites the recordings, and needs Consul. Select them with `-t`, because the one with
 * tombstones takes 16 minutes.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { jsonEncoder, TxnResponse } from "../../../../src/model/index.ts";
import { simPlatform } from "../../../../src/platform/sim/index.ts";
import { createFsm } from "../../../../src/server/consensus/fsm.ts";
import { decodeSnapshot, Store, type Tables } from "../../../../src/server/state/index.ts";
import { firstDifference, hashState } from "../../../../src/server/verify/state-hashes.ts";
import { itemsOf, LOG_ITEMS, REFUSED_ITEMS, UNWRITTEN_ITEMS } from "./log-items.ts";
import { readRecording } from "./log-recording.ts";
import { recordPreparedLog } from "./prepared-log.ts";
import * as recorder from "./record-logs.ts";

const SCENARIOS = [
  ["transactions", recorder.recordTransactions, ["transactions"]],
  ["single commands", recorder.recordCommands, ["commands"]],
  ["replication", recorder.recordReplication, ["secondary"]],
  ["a peering", recorder.recordPeering, ["acceptor", "dialer"]],
  ["tombstones", recorder.recordReaping, ["reaping"]],
] as const;

const encodeResponse = jsonEncoder(TxnResponse);

/**
 * Replays a recording.
 *
 * @returns the first difference from Consul, and the items of the entries that took effect
 */
async function replay(name: string) {
  const { entries, steps } = readRecording(name);
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const { stateMachine, content } = createFsm({ store: new Store(), random });
  const hash = (tables: Tables) => hashState(tables, scheduler, { hasNodeIndexes: true });
  const applied = new Set<string>();
  let lastIndex = 0;

  for (const step of steps) {
    const label = `${name}, index ${step.index}: ${step.name}`;
    for (const entry of entries.filter(({ index }) => index > lastIndex && index <= step.index)) {
      expect(stateMachine.faultOf(entry), label).toBeUndefined();
      const result = stateMachine.apply(entry);
      if (result.kind === "refused") continue;
      const response = itemsOf(entry)[0]?.startsWith("Txn") ? (result.value as TxnResponse) : null;
      if (!response?.Errors) for (const item of itemsOf(entry)) applied.add(item);
      if (response === null || step.response === undefined) continue;
      expect
        .soft(outcomeOf(JSON.parse(encodeResponse(response))), label)
        .toEqual(outcomeOf(step.response));
    }
    lastIndex = step.index;

    const { tables } = await decodeSnapshot([step.state]);
    const compare = async () => firstDifference(await hash(tables), await hash(content().tables));
    expect(await clock.until(compare()), label).toBeUndefined();
  }
  return applied;
}

/** Returns the results of a transaction, and the positions of its failed operations. */
function outcomeOf(response: unknown) {
  const { Results, Errors } = response as TxnResponse;
  return { results: Results ?? [], failed: Errors?.map(({ OpIndex }) => OpIndex) ?? [] };
}

const IS_RECORDING = process.env["RECORD"] === "1";
const OPTIONS = IS_RECORDING ? { timeout: recorder.REAPING_MS + 120_000 } : {};

test.for(SCENARIOS)("the log of %s leads to Consul's state", OPTIONS, async ([, record, names]) => {
  if (IS_RECORDING) await record();
  for (const name of names) await replay(name);
});

test("each item that Consul 1.16.4 can write takes effect in a recording", async () => {
  const applied = new Set<string>();
  for (const name of SCENARIOS.flatMap(([, , names]) => names)) {
    for (const item of await replay(name)) applied.add(item);
  }
  const writable = LOG_ITEMS.filter((item) => !(item in UNWRITTEN_ITEMS));
  expect([...applied].toSorted()).toEqual(writable.toSorted());
});

test("the items that Consul only replays lead to its state", async () => {
  if (IS_RECORDING) await recordPreparedLog();
  const applied = await replay("prepared");
  const missing = Object.keys(UNWRITTEN_ITEMS).filter((item) => !applied.has(item));
  expect(missing).toEqual(Object.keys(REFUSED_ITEMS));
});
