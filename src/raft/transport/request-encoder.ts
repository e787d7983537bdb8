/**
 * Encodes the requests of one server. A leader sends the same entries to each follower in turn, and
 * encodes them once.
 */
import type { Peer } from "../api.ts";
import type { Request } from "../core/messages.ts";
import { toWireRequest } from "./wire-messages.ts";
import { encodeRaftRequest, type RaftRequest } from "../wire/index.ts";

export interface EncodedRequest {
  readonly kind: RaftRequest["kind"];
  /**
   * The encoded request. Callers must not change these bytes, because several followers share them.
   */
  readonly bytes: Uint8Array;
}

export class RequestEncoder {
  readonly #self: Peer;
  #last: { readonly request: Request; readonly encoded: EncodedRequest } | undefined;

  constructor(self: Peer) {
    this.#self = self;
  }

  encode(request: Request): EncodedRequest {
    if (this.#last === undefined || !isSameAppend(this.#last.request, request)) {
      const wire = toWireRequest(request, this.#self);
      this.#last = { request, encoded: { kind: wire.kind, bytes: encodeRaftRequest(wire) } };
    }
    return this.#last.encoded;
  }
}

const isSameAppend = (a: Request, b: Request): boolean =>
  a.kind === "appendEntries" &&
  b.kind === "appendEntries" &&
  a.term === b.term &&
  a.previousIndex === b.previousIndex &&
  a.previousTerm === b.previousTerm &&
  a.commitIndex === b.commitIndex &&
  a.readIndex === b.readIndex &&
  a.entries.length === b.entries.length &&
  a.entries.every((entry, at) => entry === b.entries[at]);
