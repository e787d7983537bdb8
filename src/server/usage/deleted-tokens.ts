/**
 * Keeps recently deleted tokens in memory. Usage rows name only a token, so a service whose token
 * is deleted would otherwise lose its arrows on the map, just when an operator needs them.
 */
import { createAuthorizer, policiesOfToken, type Authorizer } from "../../acl/index.ts";
import { forEachInSteps, type Steps } from "../../collections/index.ts";
import type { AclToken, OpaqueRecord } from "../../model/index.ts";
import { SizedCache } from "../../platform/index.ts";
import {
  decodeToken,
  type PreparingObserver,
  type RecordChange,
  type Store,
  type Tables,
} from "../state/index.ts";

/** The size of the cache on a large machine, which is enough for over 2,000 tokens. */
const BYTES_MAX = 3_000_000;
/** An estimate of a token's memory for each character of its JSON. */
const BYTES_PER_CHAR = 3;

export interface DeletedToken {
  readonly token: AclToken;
  /** The permissions from those of its policies that still exist. */
  readonly authorizer: Authorizer;
}

export class DeletedTokens implements PreparingObserver {
  readonly table = "aclTokens";
  readonly #store: Store;
  readonly #datacenter: string;
  readonly #byAccessor: SizedCache<AclToken>;

  /** @param shareBytes beyond this size, the least recently read tokens are dropped */
  constructor(store: Store, datacenter: string, shareBytes: number) {
    this.#byAccessor = new SizedCache(Math.min(shareBytes, BYTES_MAX));
    this.#store = store;
    this.#datacenter = datacenter;
  }

  *prepare(tables: Tables, _index: number, changes: readonly RecordChange[]): Steps<() => boolean> {
    const deleted: { readonly token: AclToken; readonly size: number }[] = [];
    yield* forEachInSteps(changes, ({ table, previous, next }) => {
      if (table !== tables.aclTokens || previous === undefined || next !== undefined) return;
      const token = { ...decodeToken(previous as OpaqueRecord), SecretID: "" };
      deleted.push({ token, size: BYTES_PER_CHAR * JSON.stringify(token).length });
    });

    return () => {
      for (const { token, size } of deleted) this.#byAccessor.set(token.AccessorID, token, size);
      return false;
    };
  }

  /** Does nothing, because the usage rows also outlast a restore. */
  restored(): void {}

  find(accessor: string): DeletedToken | undefined {
    const token = this.#byAccessor.get(accessor);
    if (token === undefined) return undefined;
    const policies = policiesOfToken(this.#store.view().acl, token, this.#datacenter);
    return { token, authorizer: createAuthorizer(policies, "deny") };
  }
}
