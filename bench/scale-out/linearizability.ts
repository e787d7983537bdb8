/**
 * Checks that reads are linearizable while a load runs. One writer counts up in a key, so the order
 * of the writes is known. The history is then linearizable if no read returns a value that was not
 * sent yet, or one below that of any write or read that finished before the read began.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Agent } from "../harness/cluster.ts";
import { send } from "../harness/requests.ts";

const KEY = "counter";
const PAUSE_MS = 200;

/**
 * Runs `load`, and meanwhile reads the counter at every server during and right after each write.
 *
 * @param mode the consistency mode of the reads
 * @throws after the load has ended, if a read was not linearizable or a request failed
 */
export async function checkReadsDuring<T>(leader: Agent, mode: string, load: () => Promise<T>) {
  const { servers, kv } = leader.cluster;
  const state = { sent: 0, observed: 0, checkedReads: 0, isLoaded: true };

  async function write() {
    state.sent += 1;
    await send(leader.url, kv.put(KEY, String(state.sent)));
    state.observed = state.sent;
  }

  async function read({ name, url }: Agent) {
    const lowest = state.observed;
    const value = Number(kv.valueOf(await send(url, { path: `/v1/kv/${KEY}?${mode}` })));
    if (!(value >= lowest && value <= state.sent)) {
      throw new Error(`not linearizable: ${name} returned ${value} after write ${lowest}`);
    }
    state.observed = Math.max(state.observed, value);
    state.checkedReads += 1;
  }

  async function keepChecking() {
    const readAll = () => Promise.all(servers.map(read));
    while (state.isLoaded) {
      await sleep(PAUSE_MS);
      await Promise.all([write().then(readAll), readAll()]);
    }
  }

  await write();
  const loading = load().finally(() => (state.isLoaded = false));
  const checking = keepChecking();
  await Promise.allSettled([loading, checking]);

  await checking;
  return { result: await loading, checkedReads: state.checkedReads };
}
