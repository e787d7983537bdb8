/** @module-tag ci */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { errorOfText } from "../../rpc/call-failure.ts";
import { unresolvedError } from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { wallMsOf } from "../../encoding/go/index.ts";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import type { Delegate, MethodName } from "../../rpc/index.ts";
import type { CertificateAuthority } from "../../server/ca/index.ts";
import { authorityUnderTest } from "../../server/ca/testkit.ts";
import { endpointsUnderTest } from "../../server/endpoints/testkit.ts";
import { CaRootsCache } from "./ca-roots.ts";
import { LeafCertificates, type LeafAnswer, type LeafRequest } from "./leaf-certificates.ts";

const HOUR_MS = 3_600_000;
const NO_SIGNAL = new AbortController().signal;

/** An agent with servers that can fail, and whose clocks can be ahead of the agent's. */
async function agentUnderTest({ serversAheadMs = 0 } = {}) {
  let authority: CertificateAuthority | undefined;
  const servers = endpointsUnderTest(1, undefined, undefined, ({ platform, store }) => {
    const tested = authorityUnderTest(store, { platform });
    authority = tested.authority;
    return {
      authority: async () => tested.authority,
      created: () => tested.authority.initialize(),
      signsAgents: false,
    };
  });
  const { platform } = servers;
  const signed: MethodName[] = [];
  const state: { failure: RollcallError | undefined } = { failure: undefined };
  const delegate: Delegate = {
    call: (method, args, options) => {
      if (state.failure !== undefined) return Promise.reject(state.failure);
      if (method === "ConnectCA.Sign") signed.push(method);
      return servers.delegate.call(method, args, options);
    },
  };
  const roots = new CaRootsCache({ clock: platform.clock, delegate });
  const clock = {
    now: () => platform.clock.now(),
    wallMs: () => platform.clock.wallMs() - serversAheadMs,
    after: platform.clock.after.bind(platform.clock),
    stopDuring: platform.clock.stopDuring.bind(platform.clock),
  } as typeof platform.clock;
  const leaves = new LeafCertificates({
    platform: { ...platform, clock },
    delegate,
    datacenter: "dc1",
    roots,
  });
  const get = (request: Partial<LeafRequest> = {}, signal = NO_SIGNAL): Promise<LeafAnswer> =>
    leaves.get(
      { service: "web", token: "", minIndex: 0, waitMs: 200 * HOUR_MS, ...request },
      signal,
    );
  return {
    get,
    signed,
    state,
    clock: platform.clock,
    configure: (Config: Readonly<Record<string, unknown>>) =>
      authority?.configure({
        Provider: "consul",
        Config,
        State: null,
        ForceWithoutCrossSigning: false,
        ModifyIndex: 0,
      }),
    [Symbol.dispose]: () => {
      leaves[Symbol.dispose]();
      roots[Symbol.dispose]();
    },
  };
}

test("the agent creates the key, and keeps the certificate for the same token", async () => {
  using agent = await agentUnderTest();
  const first = await agent.get();
  const { CertPEM, PrivateKeyPEM } = first.certificate;
  expect(PrivateKeyPEM).toMatch(/^-----BEGIN EC PRIVATE KEY-----/);
  expect(new X509Certificate(CertPEM).checkPrivateKey(createPrivateKey(PrivateKeyPEM))).toBe(true);
  expect(first.ageMs).toBeUndefined();

  await agent.clock.run(HOUR_MS);
  expect(await agent.get()).toEqual({ certificate: first.certificate, ageMs: HOUR_MS });
  expect(agent.signed).toHaveLength(1);

  const other = await agent.get({ token: "other" });
  expect(other.certificate.PrivateKeyPEM).not.toBe(PrivateKeyPEM);
});

test("simultaneous requests share a certificate", async () => {
  using agent = await agentUnderTest();
  const [first, second] = await Promise.all([agent.get(), agent.get()]);
  expect(first?.certificate).toBe(second?.certificate);
  expect(agent.signed).toHaveLength(1);
});

test("a waiting request returns the next certificate after 60 to 90 % of the lifetime", async () => {
  using agent = await agentUnderTest();
  const { certificate } = await agent.get();
  let renewed: LeafAnswer | undefined;
  void agent.get({ minIndex: certificate.ModifyIndex }).then((answer) => (renewed = answer));
  await agent.clock.run(0.59 * 72 * HOUR_MS);
  expect(renewed).toBeUndefined();
  await agent.clock.run(0.32 * 72 * HOUR_MS);
  await expect
    .poll(() => renewed?.certificate.ModifyIndex)
    .toBeGreaterThan(certificate.ModifyIndex);
});

test("a waiting request returns the certificate of a new root within 30 seconds", async () => {
  using agent = await agentUnderTest();
  const { certificate } = await agent.get();
  let renewed: LeafAnswer | undefined;
  void agent.get({ minIndex: certificate.ModifyIndex }).then((answer) => (renewed = answer));
  await agent.clock.settle();
  await agent.configure({ PrivateKeyBits: 384 });
  await agent.clock.run(30_000);
  await expect
    .poll(() => renewed?.certificate.ModifyIndex)
    .toBeGreaterThan(certificate.ModifyIndex);
  // The certificate, and the new root signed by the previous one.
  expect(renewed?.certificate.CertPEM.match(/BEGIN CERTIFICATE/g)).toHaveLength(2);
});

test("a certificate that cannot be renewed is used until it expires", async () => {
  using agent = await agentUnderTest();
  const { certificate } = await agent.get();
  agent.state.failure = new RollcallError("raft/no-leader");
  await agent.clock.run(71 * HOUR_MS);
  expect((await agent.get()).certificate).toBe(certificate);
  await agent.clock.run(HOUR_MS);
  await expect(agent.get()).rejects.toThrow("No cluster leader");
});

test("a certificate that is not valid yet is replaced, at most every 30 seconds", async () => {
  using agent = await agentUnderTest();
  agent.clock.jumpWall(HOUR_MS);
  const { certificate } = await agent.get();
  const waiting = agent.get({ minIndex: certificate.ModifyIndex });
  await agent.clock.settle();
  agent.clock.jumpWall(-HOUR_MS);
  expect((await agent.get()).certificate).toBe(certificate);
  const { ValidAfter } = (await agent.clock.until(waiting, 31_000)).certificate;
  expect(wallMsOf(ValidAfter)).toBeLessThan(agent.clock.wallMs());
  expect(agent.signed).toHaveLength(2);
});

test("while the leader's clock stays ahead, the first certificate is kept, so that it becomes valid", async () => {
  using agent = await agentUnderTest({ serversAheadMs: 150_000 });
  const { certificate } = await agent.get();
  for (let count = 0; count < 6; count += 1) {
    await agent.clock.run(31_000);
    expect((await agent.get()).certificate.SerialNumber).toBe(certificate.SerialNumber);
  }
  // It is valid after 90 seconds, and then the requests end.
  expect(agent.signed).toHaveLength(3);
});

test("a request without permission to renew fails at once", async () => {
  using agent = await agentUnderTest();
  await agent.get();
  agent.state.failure = new RollcallError("request/forbidden");
  await agent.clock.run(66 * HOUR_MS);
  await expect(agent.get()).rejects.toThrow("Permission denied");
  agent.state.failure = new RollcallError("raft/no-leader");
  await expect(agent.get()).rejects.toThrow("No cluster leader");
});

test("a valid certificate is kept while no server can resolve its token", async () => {
  using agent = await agentUnderTest();
  const { certificate } = await agent.get();
  agent.state.failure = errorOfText(unresolvedError().message);
  await agent.clock.run(66 * HOUR_MS);
  expect((await agent.get()).certificate).toBe(certificate);
});

test("a request that its client has aborted ends", async () => {
  using agent = await agentUnderTest();
  const { certificate } = await agent.get();
  const client = new AbortController();
  const waiting = agent.get({ minIndex: certificate.ModifyIndex }, client.signal);
  client.abort(new RollcallError("request/aborted"));
  await expect(waiting).rejects.toThrow("Client closed the connection");
});

test("the servers refuse no request when an agent needs many certificates at once", async () => {
  using agent = await agentUnderTest();
  await agent.get();
  const results: string[] = [];
  const count = 100;
  for (let i = 0; i < count; i++) {
    void agent.get({ service: `s${i}` }).then(
      () => results.push("signed"),
      (error: unknown) => results.push(String(error)),
    );
  }
  // Keys are created in threads, outside of virtual time.
  while (results.length < count) {
    await agent.clock.run(1);
    await yieldToEventLoop();
  }
  expect(new Set(results)).toEqual(new Set(["signed"]));
});

test("refuses long names before it stores them", async () => {
  using agent = await agentUnderTest();
  const long = "a".repeat(1_000_000);
  for (const request of [{ service: long }, { token: long }]) {
    await expect(agent.get(request)).rejects.toThrow("service name is too long");
  }
});

test("limits the certificates that wait, for each token and in total", async () => {
  using agent = await agentUnderTest();
  agent.state.failure = new RollcallError("raft/no-leader");
  const countRefused = async (tokenCount: number, length: number): Promise<number> => {
    const requests = Array.from({ length }, (_, i) =>
      agent.get({ service: `s${i}`, token: `t${i % tokenCount}` }).then(() => "", String),
    );
    const errors = await agent.clock.until(Promise.all(requests));
    return errors.filter((text) => text.includes("limit: pending_certificates")).length;
  };
  expect(await countRefused(2, 4100)).toBe(4);
  expect(await countRefused(10, 8200)).toBe(8);
});

test("replaces a certificate that expired while the machine was suspended", async () => {
  using agent = await agentUnderTest();
  const first = await agent.get();
  await agent.clock.run(1000);
  const waited = await agent.get({ service: "proxied" });
  const waiting = agent.get({ service: "proxied", minIndex: waited.certificate.ModifyIndex });
  await agent.clock.run(1000);
  agent.clock.jumpWall(96 * HOUR_MS);
  const isValid = ({ certificate }: LeafAnswer): boolean =>
    wallMsOf(certificate.ValidBefore) > agent.clock.wallMs();
  expect([isValid(first), isValid(await agent.get())]).toEqual([false, true]);
  await agent.clock.run(30_000);
  expect(isValid(await waiting)).toBe(true);
});
