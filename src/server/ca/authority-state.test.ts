/** Leaders of Consul and Rollcall share one key, and none of them replaces the root. */
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { CaConfiguration } from "../../model/index.ts";
import { caCommand, decodeSnapshot, Store } from "../state/index.ts";
import { authorityUnderTest, requestFor } from "./testkit.ts";

async function storeOf(file: string): Promise<Store> {
  const store = new Store();
  store.restore(
    await decodeSnapshot([Uint8Array.from(readFileSync(new URL(file, import.meta.url)))]),
  );
  return store;
}
const CONSUL_1_8 = "../state/testdata/snapshot/state.bin";
const CONSUL_1_16 = "testdata/primary.bin";
const idsIn = (store: Store): string[] =>
  store
    .view()
    .ca.providerStates()
    .map(({ ID }) => ID);
const ROTATION = {
  Provider: "consul",
  Config: { PrivateKeyBits: 384 },
  State: null,
  ForceWithoutCrossSigning: false,
  ModifyIndex: 0,
};

/** Returns the chain of a new certificate. */
async function sign(
  { authority, store }: ReturnType<typeof authorityUnderTest>,
  datacenter = "dc1",
) {
  const uri = `spiffe://${store.view().ca.publicRoots().TrustDomain}/ns/default/dc/${datacenter}/svc/api`;
  const { CertPEM } = await authority.sign(requestFor({ uris: [uri] }), () => {});
  return CertPEM.split(/(?<=END CERTIFICATE-----\n)/).map((pem) => new X509Certificate(pem));
}

test("uses the key of Consul 1.16 without a write", async () => {
  const store = await storeOf(CONSUL_1_16);
  const { lastIndex } = store;
  await authorityUnderTest(store).authority.initialize();
  expect(store.lastIndex).toBe(lastIndex);
});

test("moves a key that Consul 1.8 has stored to today's ID, and still signs for the same root", async () => {
  const store = await storeOf(CONSUL_1_8);
  const roots = store.view().ca.roots();
  const [leaf] = await sign(authorityUnderTest(store));
  expect(leaf?.verify(new X509Certificate(roots[0]?.RootCert ?? "").publicKey)).toBe(true);
  expect(idsIn(store)).toEqual(idsIn(await storeOf(CONSUL_1_16)));
  expect(store.view().ca.roots()).toEqual(roots);
});

test("after a rotation, the key has the ID that Consul 1.16 gives it", async () => {
  const { authority, store } = authorityUnderTest(new Store());
  await authority.configure(ROTATION);
  expect(idsIn(store)).toEqual(idsIn(await storeOf("testdata/rotated.bin")));
});

test("a secondary datacenter signs with the intermediate of Consul 1.16, which has no subject, and keeps its records", async () => {
  const [primary, store] = [
    await storeOf("testdata/rotated.bin"),
    await storeOf("testdata/secondary.bin"),
  ];
  const stopped = new AbortController();
  const tested = authorityUnderTest(store, {
    datacenter: "dc2",
    primary: {
      roots: async () => {
        stopped.abort();
        return { value: primary.view().ca.publicRoots(), meta: { Index: 1 } };
      },
      signIntermediate: () => Promise.reject(new Error("the intermediate is still valid")),
    },
  });
  const { lastIndex } = store;
  await tested.authority.maintain(stopped.signal);
  expect(store.lastIndex).toBe(lastIndex);
  const chain = await sign(tested, "dc2");
  expect(chain.at(-1)?.subject).toBeFalsy();
  expect(chain[0]?.verify((chain.at(-1) as X509Certificate).publicKey)).toBe(true);
});

describe.each([
  ["of another provider", { Provider: "aws-pca" }, 'CA provider "aws-pca" is not supported'],
  ["whose key is lost", {}, "the servers lack the private key of the active CA root"],
])("a root %s", (_, change, error) => {
  async function withoutKey() {
    const store = await storeOf(CONSUL_1_16);
    const { ca } = store.view();
    const configuration = { ...(ca.configuration() as CaConfiguration), ...change };
    const deletes = ca.providerStates().map(caCommand.deleteProviderState);
    for (const command of [caCommand.setConfiguration(configuration), ...deletes]) {
      store.apply(store.lastIndex + 1, command);
    }
    return authorityUnderTest(store);
  }

  test("is not replaced", async () => {
    const tested = await withoutKey();
    const { lastIndex } = tested.store;
    await expect(sign(tested)).rejects.toThrow(error);
    await expect(tested.authority.configure(ROTATION)).rejects.toThrow(
      "does not support cross-signing",
    );
    expect(tested.store.lastIndex).toBe(lastIndex);
  });

  test("is replaced if the operator forces it, and stays trusted", async () => {
    const tested = await withoutKey();
    await tested.authority.configure({ ...ROTATION, Config: {}, ForceWithoutCrossSigning: true });
    expect(await sign(tested)).toHaveLength(1);
    expect(tested.store.view().ca.roots()).toHaveLength(2);
  });
});
