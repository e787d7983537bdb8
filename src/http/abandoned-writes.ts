/**
 * Drops a write that still waits, for a leader or a connection, when its client has closed the
 * connection. Otherwise it could take effect seconds later, and overwrite newer writes. A write
 * that a server has proposed already takes effect.
 */
import { RollcallError } from "../errors/index.ts";
import { routingOf, type Delegate } from "../rpc/index.ts";
import type { Exchange } from "./connection/exchange.ts";
import type { HttpContext } from "./local-agent.ts";

/**
 * The time before a write is aborted because its client has closed its side. Programs such as `nc`
 * close their side right after the request, and still read the response.
 */
const GRACE_MS = 200;

export class AbandonedWrites {
  readonly #context: HttpContext;
  /** Controllers of finished writes, since Node creates a signal slowly. */
  readonly #unused: AbortController[] = [];

  constructor(context: HttpContext) {
    this.#context = context;
  }

  /** Returns the context for a request that can write. */
  contextFor(exchange: Exchange): HttpContext {
    const { delegate, platform } = this.#context;
    const call: Delegate["call"] = async (method, args, options) => {
      if (options?.signal !== undefined || routingOf(method) !== "leader") {
        return delegate.call(method, args, options);
      }
      const controller = this.#unused.pop() ?? new AbortController();
      let isReusable = true;
      const grace = platform.clock.after(GRACE_MS, () => {
        isReusable = false;
        exchange.abortWhenClientEnds();
        exchange.onAborted(() => controller.abort(new RollcallError("request/aborted")));
      });
      try {
        return await delegate.call(method, args, { signal: controller.signal });
      } finally {
        grace[Symbol.dispose]();
        if (isReusable) this.#unused.push(controller);
      }
    };
    return { ...this.#context, delegate: { call } };
  }
}
