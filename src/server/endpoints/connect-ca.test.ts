import { expect, test } from "vitest";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { caContextOf, requestFor, serviceUri } from "../ca/testkit.ts";
import { endpointsUnderTest, query } from "./testkit.ts";

/** A server whose service mesh is enabled. */
const serverWithCa = () => endpointsUnderTest(1, undefined, undefined, caContextOf);
const CONFIGURATION = {
  Provider: "consul",
  Config: null,
  State: null,
  ForceWithoutCrossSigning: false,
  CreateIndex: 0,
  ModifyIndex: 0,
};

test("without the service mesh, all methods refuse calls with Consul's text", async () => {
  const { delegate } = endpointsUnderTest();
  const text = "Connect must be enabled in order to use this endpoint";
  await expect(delegate.call("ConnectCA.Roots", query({}))).rejects.toThrow(text);
  const args = { Datacenter: "", CSR: "" };
  await expect(delegate.call("ConnectCA.Sign", args)).rejects.toThrow(text);
  await expect(delegate.call("ConnectCA.SignIntermediate", args)).rejects.toThrow(text);
});

test("a query for the roots blocks until a rotation", async () => {
  const { delegate, platform } = serverWithCa();
  const first = await delegate.call("ConnectCA.Roots", query({}));
  expect(first.value.Roots).toHaveLength(1);
  // The same object, so that callers can cache its encoded bytes.
  expect((await delegate.call("ConnectCA.Roots", query({}))).value).toBe(first.value);

  let next: typeof first | undefined;
  const blocking = query({ MinQueryIndex: first.meta.Index });
  void delegate.call("ConnectCA.Roots", blocking).then((answer) => (next = answer));
  await delegate.call("ConnectCA.Sign", {
    Datacenter: "",
    CSR: requestFor({ uris: [serviceUri("web")] }),
  });
  await platform.clock.settle();
  expect(next).toBeUndefined();

  const Config = { ...CONFIGURATION, Config: { PrivateKeyBits: 384 } };
  await delegate.call("ConnectCA.ConfigurationSet", { Datacenter: "", Config });
  await platform.clock.settle();
  expect(next?.value.Roots).toHaveLength(2);
});

test("private keys do not leave the server", async () => {
  const { delegate, store } = serverWithCa();
  await delegate.call("ConnectCA.Roots", query({}));
  const PrivateKey = store.view().ca.providerStates()[0]?.PrivateKey ?? "";
  expect(PrivateKey).toContain("PRIVATE KEY");
  const Config = { ...CONFIGURATION, Config: { PrivateKey } };
  await delegate.call("ConnectCA.ConfigurationSet", { Datacenter: "", Config });

  const replies = [
    await delegate.call("ConnectCA.ConfigurationGet", DEFAULT_QUERY),
    (await delegate.call("ConnectCA.Roots", query({}))).value,
  ];
  const text = JSON.stringify(replies, (_, value: unknown) =>
    typeof value === "bigint" ? String(value) : value,
  );
  expect(text).not.toContain("PRIVATE KEY");
  expect(replies[0]).toMatchObject({ Config: { PrivateKey: "<hidden>" } });
});
