/** Gives the command line the client's undo, which the web UI also uses. */
import { Client, type Runtime } from "@rollcall/client";
import type { Clock } from "../platform/index.ts";

/** @param fetch knows the agent's address, the token and the certificates */
export function connectHistory(fetch: Runtime["fetch"], clock: Clock): Client["history"] {
  const runtime: Runtime = {
    fetch,
    nowMs: () => clock.now(),
    // A constant is enough, because the history client only uses `random` to spread the pauses
    // between retries.
    random: () => 0,
    after: (delayMs, fire) => {
      const timer = clock.after(delayMs, fire);
      return { unref: () => {}, cancel: () => timer[Symbol.dispose]() };
    },
    env: () => undefined,
    onExit: () => () => {},
  };
  return new Client({ address: "http://agent", runtime }).history;
}
