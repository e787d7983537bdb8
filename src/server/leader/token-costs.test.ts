/** Work on some tokens does not examine the others. */
import { expect, test, vi } from "vitest";
import { timeAt } from "../../encoding/go/index.ts";
import { MsgpackReader } from "../../encoding/msgpack/index.ts";
import {
  AclAuthMethod,
  ZERO_TOKEN,
  zeroValue,
  type AclToken,
  type Command,
} from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { deleteTokens } from "../endpoints/index.ts";
import { aclCommand, Store } from "../state/index.ts";
import { TokenMaintenance } from "./token-maintenance.ts";

const tokenOf = (name: string, fields: Partial<AclToken> = {}): AclToken => ({
  ...ZERO_TOKEN,
  AccessorID: name,
  SecretID: `secret of ${name}`,
  Hash: Uint8Array.of(1),
  ...fields,
});
const several = (count: number, fields: Partial<AclToken> = {}): AclToken[] =>
  Array.from({ length: count }, (_, i) => tokenOf(`other-${i}`, fields));

function writerWith(tokens: readonly AclToken[]) {
  const store = new Store();
  store.apply(1, aclCommand.replicateTokens(tokens));
  const apply = async (command: Command): Promise<void> => {
    expect(store.apply(store.lastIndex + 1, command).kind).toBe("done");
  };
  return { store, apply };
}

async function maintain(writer: ReturnType<typeof writerWith>, temporaryMarksMax = 100) {
  const platform = simPlatform({ seed: 1 });
  const options = { platform, logger: noLogger, isPrimary: true, temporaryMarksMax };
  using _ = new TokenMaintenance({ ...writer, ...options });
  await platform.clock.run(1500);
}

test("maintenance decodes no token that needs none", async () => {
  const writer = writerWith(several(10, { ExpirationTime: timeAt(7e12) }));
  using decoded = vi.spyOn(MsgpackReader.prototype, "text");
  await maintain(writer);
  expect(decoded.mock.calls.length).toBe(0);
});

test("a token has expired from its time on, and never with Go's zero time", () => {
  const times = { late: 10_000, early: 999, before1970: -5000 };
  const { store } = writerWith([
    ...Object.entries(times).map(([name, ms]) => tokenOf(name, { ExpirationTime: timeAt(ms) })),
    tokenOf("zero", { ExpirationTime: ZERO_TOKEN.CreateTime }),
  ]);
  const expiredAt = (wallMs: number): string[] =>
    store
      .view()
      .acl.expiredTokens(wallMs)
      .map(({ AccessorID }) => AccessorID);
  expect(expiredAt(998.5)).toEqual(["before1970"]);
  expect(expiredAt(999)).toEqual(["before1970", "early"]);
  expect(expiredAt(10_000)).toEqual(["before1970", "early", "late"]);
});

test("the deletion of an auth method takes no step for the tokens of others", async () => {
  const own = tokenOf("own", { AuthMethod: "SSO" });
  const { store, apply } = writerWith([own, ...several(50, { AuthMethod: "sso2" })]);
  const method = { ...zeroValue(AclAuthMethod), Name: "sso", Type: "jwt", TokenLocality: "global" };
  await apply(aclCommand.setAuthMethod(method));
  store.stepsPerPause = 20;
  expect([...store.applyInSteps(3, aclCommand.deleteAuthMethods("sso"))]).toEqual([]);
  expect(store.view().acl.token("own")).toBeUndefined();
  expect(store.view().acl.tokensOfMethod("Sso2")).toHaveLength(50);
});

test("a deletion is proposed after its mark, without waiting for it", () => {
  const proposed: string[] = [];
  const apply = ({ type }: Command) => new Promise<void>(() => proposed.push(type));
  void deleteTokens({ store: new Store(), apply }, several(1));
  expect(proposed).toEqual(["SystemMetadata", "ACLTokenDelete"]);
});

test("maintenance removes the oldest marks, and does not list the others", async () => {
  const tokens = several(8);
  const writer = writerWith(tokens);
  await deleteTokens(writer, tokens);
  const { rows } = writer.store.tables.systemMetadata;
  const listed = vi.spyOn(rows, "values");
  await maintain(writer, 3);
  expect(listed).not.toHaveBeenCalled();
  expect(new Set(rows.values().map(({ ModifyIndex }) => ModifyIndex))).toEqual(new Set([7, 8, 9]));
});
