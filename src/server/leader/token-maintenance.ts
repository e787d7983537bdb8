/**
 * Deletes expired tokens, and upgrades stored legacy tokens: they get an accessor, and their rules
 * become policies, because agents of Consul 1.16 ignore the rules of a token.
 */
import { formatPolicy, parsePolicy } from "../../acl/index.ts";
import { messageOf } from "../../errors/index.ts";
import {
  ANONYMOUS_ACCESSOR_ID,
  ANONYMOUS_SECRET,
  createUuid,
  GLOBAL_MANAGEMENT_ID,
  policyHash,
  tokenHash,
  ZERO_POLICY,
  type AclToken,
  type Command,
} from "../../model/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";
import { deleteTokens, pruneMarks } from "../endpoints/index.ts";
import { aclCommand, type Store } from "../state/index.ts";

const PERIOD_MS = 1000;
/** The largest number of tokens in one log command. */
const BATCH_SIZE = 512;

export interface TokenMaintenanceOptions {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly logger: Logger;
  readonly store: Store;
  /**
   * Whether this is the primary datacenter, which maintains the global tokens for all datacenters.
   */
  readonly isPrimary: boolean;
  /** See `ServerRules`. */
  readonly temporaryMarksMax: number;
  readonly apply: (command: Command) => Promise<void>;
}

export class TokenMaintenance implements Disposable {
  readonly #options: TokenMaintenanceOptions;
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(options: TokenMaintenanceOptions) {
    this.#options = options;
    this.#schedule();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #schedule(): void {
    if (this.#isClosed) return;
    this.#timer = this.#options.platform.clock.after(PERIOD_MS, () => void this.#run());
  }

  async #run(): Promise<void> {
    const { store, isPrimary } = this.#options;
    try {
      await this.#deleteExpired();
      await pruneMarks(this.#options, this.#options.temporaryMarksMax);
      if (isPrimary) {
        await this.#upgradeLegacy();
        for (const token of store.view().acl.legacyTokens()) await this.#convertLegacy(token);
      }
    } catch (error) {
      if (!this.#isClosed) {
        this.#options.logger.error("failed to maintain ACL tokens", { error: messageOf(error) });
      }
    }
    this.#schedule();
  }

  async #deleteExpired(): Promise<void> {
    const { platform, logger, store, isPrimary } = this.#options;
    const expired = store
      .view()
      .acl.expiredTokens(platform.clock.wallMs())
      .filter(({ Local }) => isPrimary || Local);
    for (const batch of batchesOf(expired)) {
      const locals = batch.filter(({ Local }) => Local).length;
      for (const [locality, amount] of [
        ["local", locals],
        ["global", batch.length - locals],
      ] as const) {
        if (amount > 0) logger.info("deleting expired ACL tokens", { amount, locality });
      }
      await deleteTokens(this.#options, batch);
    }
  }

  async #upgradeLegacy(): Promise<void> {
    const { platform, store, apply } = this.#options;
    const tokens = store
      .view()
      .acl.legacyTokens()
      .filter(({ AccessorID }) => AccessorID === "");
    for (const batch of batchesOf(tokens)) {
      const upgraded = batch.map((token) => upgrade(token, createUuid(platform.random.bytes(16))));
      await apply(aclCommand.upgradeTokens(upgraded));
    }
  }

  /**
   * Converts a legacy token, and moves its rules into a policy of their own. The policy has the
   * token's accessor as its ID, so that a repetition creates no second policy.
   */
  async #convertLegacy(token: AclToken): Promise<void> {
    const { logger, apply } = this.#options;
    const { AccessorID: ID, Description } = token;
    const links = [...(token.Policies ?? [])];
    if (token.Rules !== "") {
      const Rules = formatPolicy(parsePolicy(token.Rules, "legacy").rules);
      const policy = { ...ZERO_POLICY, ID, Name: `legacy-${ID}`, Description, Rules };
      await apply(aclCommand.setPolicy({ ...policy, Hash: policyHash(policy) }));
      links.push({ ID, Name: policy.Name });
      logger.info("moved a legacy token's rules to a policy", { policy: policy.Name });
    }
    const converted = {
      ...token,
      Type: "",
      Rules: "",
      Policies: links.length === 0 ? null : links,
    };
    await apply(aclCommand.upgradeTokens([{ ...converted, Hash: tokenHash(converted) }]));
  }
}

function* batchesOf<T>(items: readonly T[]): Generator<readonly T[]> {
  for (let start = 0; start < items.length; start += BATCH_SIZE) {
    yield items.slice(start, start + BATCH_SIZE);
  }
}

/**
 * Returns a legacy token with an accessor. A legacy management token also gets the policy
 * `global-management`, which has the same permissions.
 */
function upgrade(token: AclToken, accessor: string): AclToken {
  const AccessorID = token.SecretID === ANONYMOUS_SECRET ? ANONYMOUS_ACCESSOR_ID : accessor;
  const hasPolicies = (token.Policies ?? []).length > 0;
  const Policies =
    token.Type === "management" && !hasPolicies
      ? [{ ID: GLOBAL_MANAGEMENT_ID, Name: "" }]
      : token.Policies;
  const upgraded = { ...token, AccessorID, Policies };
  return { ...upgraded, Hash: tokenHash(upgraded) };
}
