import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { Store } from "../state/index.ts";
import { authorityUnderTest, requestFor, serviceUri, TRUST_DOMAIN } from "./testkit.ts";

const HOUR_MS = 3_600_000;

/** The authorities of two datacenters, with the same clock. The second one can lose the first. */
function twoDatacenters() {
  const primary = authorityUnderTest();
  const { platform } = primary;
  const state = { isReachable: true, signedCount: 0, mayAnswer: true, onBlocking: (): void => {} };
  const reach = async (): Promise<void> => {
    if (!state.isReachable) throw new Error("No path to datacenter");
    await primary.authority.initialize();
  };
  const secondary = authorityUnderTest(new Store(), {
    platform,
    datacenter: "dc2",
    initialConfig: {},
    primary: {
      // A blocking query returns once for each maintenance.
      roots: async (minIndex, signal) => {
        await reach();
        if (minIndex > 0 && !state.mayAnswer) {
          state.onBlocking();
          await new Promise((resolve) => signal?.addEventListener("abort", resolve));
        }
        state.mayAnswer = false;
        const Index = primary.store.indexes.index("connect-ca-roots");
        return { value: primary.store.view().ca.publicRoots(), meta: { Index } };
      },
      signIntermediate: async (csr) => {
        await reach();
        state.signedCount += 1;
        return primary.authority.signIntermediate(csr);
      },
    },
  });
  /** Does what is due in the second datacenter. */
  const maintain = async (): Promise<void> => {
    state.mayAnswer = true;
    const isBlocking = new Promise<void>((resolve) => (state.onBlocking = resolve));
    const stopped = new AbortController();
    const maintenance = secondary.authority.maintain(stopped.signal);
    await Promise.race([maintenance, isBlocking]);
    stopped.abort();
    await maintenance;
  };
  return { primary, secondary, state, clock: platform.clock, maintain };
}

const csr = requestFor({ uris: [serviceUri("web").replace("dc/dc1", "dc/dc2")] });
const anyName = (): void => {};

test("a secondary datacenter has the roots of the primary one, which signs its authority", async () => {
  const { primary, secondary } = twoDatacenters();
  const { CertPEM, ServiceURI } = await secondary.authority.sign(csr, anyName);
  expect(ServiceURI).toBe(`spiffe://${TRUST_DOMAIN}/ns/default/dc/dc2/svc/web`);
  const [leaf, intermediate, ...others] = CertPEM.split(/(?<=END CERTIFICATE-----\n)/).map(
    (pem) => new X509Certificate(pem),
  );
  const [root] = primary.store.view().ca.roots();
  expect(others).toEqual([]);
  expect(leaf?.checkIssued(intermediate as X509Certificate)).toBe(true);
  expect(intermediate?.checkIssued(new X509Certificate(root?.RootCert ?? ""))).toBe(true);
  expect(secondary.store.view().ca.publicRoots()).toMatchObject({
    ActiveRootID: root?.ID,
    TrustDomain: TRUST_DOMAIN,
  });
});

test("it signs while the primary datacenter cannot be reached, but not before it knows the roots", async () => {
  const { secondary, state, clock } = twoDatacenters();
  state.isReachable = false;
  await expect(secondary.authority.sign(csr, anyName)).rejects.toThrow("No path to datacenter");
  state.isReachable = true;
  await secondary.authority.sign(csr, anyName);
  state.isReachable = false;
  // Certificates that are requested at once have to wait.
  await clock.run(1000);
  await expect(secondary.authority.sign(csr, anyName)).resolves.toMatchObject({ Service: "web" });
});

test("its certificate is renewed after half of the lifetime, and for a new root", async () => {
  const { primary, secondary, state, clock, maintain } = twoDatacenters();
  await secondary.authority.initialize();
  await maintain();
  expect(state.signedCount).toBe(1);
  await clock.run(4379 * HOUR_MS);
  await maintain();
  expect(state.signedCount).toBe(1);
  await clock.run(2 * HOUR_MS);
  await maintain();
  expect(state.signedCount).toBe(2);

  await clock.run(1000);
  await primary.authority.configure({
    Provider: "consul",
    Config: { PrivateKeyBits: 384 },
    State: null,
    ForceWithoutCrossSigning: false,
    ModifyIndex: 0,
  });
  await maintain();
  expect(state.signedCount).toBe(3);
  const activeIn = ({ store }: typeof primary) => store.view().ca.publicRoots().ActiveRootID;
  expect(activeIn(secondary)).toBe(activeIn(primary));
  // Consul takes the last intermediate for the one that signs, and refuses to sign when it has
  // expired.
  const { ca } = secondary.store.view();
  expect(
    ca
      .roots()
      .find(({ Active }) => Active)
      ?.IntermediateCerts?.slice(1),
  ).toEqual(ca.providerStates().map(({ IntermediateCert }) => IntermediateCert));
});

test("only the primary datacenter signs authorities, and has keys of the operator", async () => {
  const { secondary } = twoDatacenters();
  const request = requestFor({ uris: [`spiffe://${TRUST_DOMAIN}`] });
  await expect(secondary.authority.signIntermediate(request)).rejects.toThrow("primary datacenter");
  const Config = { PrivateKey: "x", RootCert: "y" };
  const configuration = {
    Provider: "consul",
    Config,
    State: null,
    ForceWithoutCrossSigning: false,
    ModifyIndex: 0,
  };
  await expect(secondary.authority.configure(configuration)).rejects.toThrow("primary datacenter");
});
