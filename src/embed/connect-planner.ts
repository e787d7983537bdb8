/** Gives the command line the client's planner, which the web UI also uses. */
import { Client, type Runtime } from "@rollcall/client";
import type { Clock } from "../platform/index.ts";

/** One response can have all keys of a large folder. */
const TIMEOUT_MS = 300_000;

/** @param fetch knows the agent's address, the token and the certificates */
export function connectPlanner(fetch: Runtime["fetch"], clock: Clock): Client["planner"] {
  const runtime: Runtime = {
    fetch,
    nowMs: () => clock.now(),
    wallMs: () => clock.wallMs(),
    // A constant is enough, because the planner only uses `random` to spread the pauses
    // between retries.
    random: () => 0,
    after: (delayMs, fire) => {
      const timer = clock.after(delayMs, fire);
      return { unref: () => {}, cancel: () => timer[Symbol.dispose]() };
    },
    env: () => undefined,
    onExit: () => () => {},
  };
  return new Client({ address: "http://agent", runtime, timeoutMs: TIMEOUT_MS }).planner;
}
