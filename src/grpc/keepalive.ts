/** Detects a peer that has failed without closing its connection ("Keepalive" in the documentation of gRPC). */
import type { Http2Session } from "node:http2";
import { every, type Clock } from "../platform/index.ts";

/** Consul's servers close a connection whose pings are less than 15 s apart. */
const PING_EVERY_MS = 30_000;

/** Pings the peer until the session closes. Destroys the session if a ping has no response before the next one. */
export function keepAlive(clock: Clock, session: Http2Session): void {
  let hasResponded = true;
  const pings = every(clock, PING_EVERY_MS, () => {
    if (!hasResponded) session.destroy();
    // Node sends no pings on a session that waits for its last calls.
    if (session.closed || session.destroyed) return;
    hasResponded = false;
    session.ping(() => (hasResponded = true));
  });
  session.once("close", () => pings[Symbol.dispose]());
}
