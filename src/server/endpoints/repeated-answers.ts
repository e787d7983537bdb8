/**
 * Answers to queries that a caller repeats with the same frozen arguments, as the DNS server does thousands of times a second.
 *
 * An answer is repeated until the next change of the store, and only to a token with the same permissions: the token is resolved
 * for every call, so a revoked or expired one takes effect at once.
 */
import type { ResolvedToken } from "../../acl/index.ts";
import type { Answer, MethodName, QueryOptions } from "../../rpc/index.ts";
import { metaOf, type EndpointContext } from "./handler.ts";

interface KnownAnswer {
  /** Undefined if access control is disabled. */
  readonly caller: ResolvedToken | Promise<ResolvedToken> | undefined;
  readonly value: object;
  readonly index: number;
}

/** Their answers depend only on the arguments, the store and the token. */
const isRepeatable = (method: MethodName): boolean =>
  method === "Health.ServiceNodes" || method === "Catalog.NodeServices";

export class RepeatedAnswers {
  readonly #context: EndpointContext;
  /** By arguments, for `#version` of the store. */
  #answers = new WeakMap<object, KnownAnswer>();
  #version = 0;

  constructor(context: EndpointContext) {
    this.#context = context;
  }

  /**
   * @returns undefined if the query must be evaluated
   * @throws {RollcallError} `request/forbidden`: `ACL not found`
   */
  find(args: object): Answer<object> | undefined {
    if (this.#version !== this.#context.store.cacheVersion) return undefined;
    const known = this.#answers.get(args);
    if (known === undefined || known.caller !== this.#callerOf(args)) return undefined;
    return { value: known.value, meta: metaOf(this.#context, known.index) };
  }

  /** Called with every reply, in the same turn of the event loop as its evaluation. */
  add(method: MethodName, args: object, reply: unknown): void {
    if (!isRepeatable(method) || !Object.isFrozen(args)) return;
    if ((args as QueryOptions).MinQueryIndex > 0 || reply instanceof Promise) return;
    const { cacheVersion: version } = this.#context.store;
    if (this.#version !== version) {
      this.#version = version;
      this.#answers = new WeakMap();
    }
    const { value, meta } = reply as Answer<object>;
    this.#answers.set(args, { caller: this.#callerOf(args), value, index: meta.Index });
  }

  #callerOf(args: object): KnownAnswer["caller"] {
    const { Token = "" } = args as { readonly Token?: string };
    return this.#context.acl?.tokens.resolveUnmeasured(Token);
  }
}
