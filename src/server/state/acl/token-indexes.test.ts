import * as fc from "fast-check";
import { expect, test } from "vitest";
import { timeAt } from "../../../encoding/go/index.ts";
import { isExpired, ZERO_TOKEN, type AclToken } from "../../../model/index.ts";
import { aclCommand, Store } from "../index.ts";
import { sizeOfKey, sizeOfOpaqueRecord } from "../record-size.ts";

const idOf = (n: number): string => `a0000000-0000-4000-8000-00000000000${n}`;
const ID = fc.nat(3).map(idOf);
const LINKS = fc.array(fc.record({ ID, Name: fc.constant("") }), { maxLength: 2 });
const TOKEN = fc
  .record({
    AccessorID: ID,
    AuthMethod: fc.constantFrom("", "sso", "SSO", "sso2"),
    ExpirationTime: fc.option(fc.constantFrom(999, 1000, 10_000).map((ms) => timeAt(ms))),
    Policies: LINKS,
    Roles: LINKS,
    Rules: fc.constantFrom("", 'operator = "read"'),
    // A token without a secret rolls its whole command back.
    hasSecret: fc.nat(9).map((n) => n > 0),
  })
  .map(({ hasSecret, ...fields }): AclToken => {
    const SecretID = hasSecret ? `secret of ${fields.AccessorID}` : "";
    return { ...ZERO_TOKEN, ...fields, SecretID, Hash: Uint8Array.of(1) };
  });
const COMMAND = fc.oneof(
  { weight: 3, arbitrary: fc.array(TOKEN, { maxLength: 3 }).map(aclCommand.replicateTokens) },
  ID.map((id) => aclCommand.deleteTokens(id)),
);

test("each index finds the same tokens as a scan, after updates, deletions and rollbacks", () => {
  const outcomes = new Set<string>();
  fc.assert(
    fc.property(fc.array(COMMAND, { minLength: 6 }), ID, (commands, id) => {
      const store = new Store();
      for (const [at, command] of commands.entries()) {
        outcomes.add(store.apply(at + 1, command).kind);
      }
      const { acl } = store.view();
      for (const field of ["Policies", "Roles"] as const) {
        const isLinked = (token: AclToken) => token[field]?.some(({ ID }) => ID === id) === true;
        expect(acl.tokens(isLinked, id)).toEqual(acl.tokens(isLinked));
      }
      expect(acl.tokensOfMethod("Sso")).toEqual(acl.tokens((one) => /^sso$/i.test(one.AuthMethod)));
      expect(acl.legacyTokens()).toEqual(acl.tokens(({ Rules }) => Rules !== ""));
      expect(new Set(acl.expiredTokens(1000))).toEqual(
        new Set(acl.tokens((one) => isExpired(one, 1000))),
      );
    }),
    { numRuns: 50, seed: 1 },
  );
  expect(outcomes).toEqual(new Set(["done", "refused"]));
});

test("the indexes do not count for the quota, so a full cluster's older backups still fit", () => {
  const store = new Store();
  const [AccessorID, SecretID, Policies] = [idOf(1), idOf(2), [{ ID: idOf(3), Name: "" }]];
  const token = { ...ZERO_TOKEN, AccessorID, SecretID, Policies, AuthMethod: "sso" };
  store.apply(1, aclCommand.replicateTokens([{ ...token, ExpirationTime: timeAt(1000) }]));
  const { aclTokens } = store.tables;
  expect(aclTokens.sizeBytes).toBe(
    sizeOfOpaqueRecord(aclTokens.get(SecretID)) + sizeOfKey(SecretID) + sizeOfKey(AccessorID),
  );
  store.apply(2, aclCommand.deleteTokens(AccessorID));
  expect(aclTokens.sizeBytes).toBe(0);
});
