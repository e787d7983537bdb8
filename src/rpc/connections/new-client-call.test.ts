import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { callAsNewClient } from "./new-client-call.ts";
import { connectionPair, recordedCalls } from "../testkit.ts";
import { rpcRequestReader } from "../wire/index.ts";

const read = (file: string): Buffer =>
  readFileSync(new URL(`../testdata/${file}`, import.meta.url));
const ARGS = { Datacenter: "dc1", CSR: "request", Token: "secret" };

/** @param reply the bytes that the server sends after the first request; undefined: none */
function call(reply: Uint8Array | undefined) {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const [near, far] = connectionPair(clock, random);
  const requests = rpcRequestReader();
  const seen: string[] = [];
  far.on("data", (bytes: Uint8Array) => {
    requests.add(bytes);
    const request = requests.take();
    if (request === undefined) return;
    seen.push(request.header.ServiceMethod);
    if (reply !== undefined) far.write(reply);
  });
  const caller = new AbortController();
  const options = {
    clock,
    scheduler,
    memory: testMemory(),
    dial: async () => near,
    signal: caller.signal,
  };
  return { clock, near, seen, caller, result: callAsNewClient(options, "AutoEncrypt.Sign", ARGS) };
}

test("decodes the certificate that a Consul server issued", async () => {
  const { clock, near, seen, result } = call(read("AutoEncrypt-Sign.resp.bin"));
  const reply = await clock.until(result);
  const recorded = recordedCalls(read).find(({ name }) => name === "AutoEncrypt-Sign");
  expect(recorded?.response.decoded).toMatchObject({
    IssuedCert: { CertPEM: reply.IssuedCert.CertPEM },
    ManualCARoots: reply.ManualCARoots,
    VerifyServerHostname: reply.VerifyServerHostname,
  });
  expect(seen).toEqual(["AutoEncrypt.Sign"]);
  await clock.run(10);
  expect([near.destroyed, clock.timerCount]).toEqual([true, 0]);
});

test("throws the error of the server", async () => {
  const refusal = read("AutoConfig-InitialConfiguration-error-disabled.resp.bin");
  const { clock, result } = call(refusal);
  await expect(clock.until(result)).rejects.toThrow(
    "rpcinsecure: error making call: Auto Config is disabled",
  );
});

test("gives up after 30 s without a reply", async () => {
  const { clock, near, result } = call(undefined);
  await expect(clock.until(result, 30_001)).rejects.toThrow(
    "rpcinsecure: error making call: i/o timeout",
  );
  expect(near.destroyed).toBe(true);
});

test("ends when the caller aborts", async () => {
  const { clock, near, caller, result } = call(undefined);
  const aborted = expect(result).rejects.toThrow("stopped");
  await clock.run(10);
  caller.abort(new Error("stopped"));
  await aborted;
  await clock.run(10);
  expect([near.destroyed, clock.timerCount]).toEqual([true, 0]);
});

test("names a server that cannot be reached", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const { signal } = new AbortController();
  const dial = async (): Promise<never> => {
    throw new RollcallError("net/dial", "dial tcp 10.0.0.1:8300: connect: connection refused");
  };
  await expect(
    callAsNewClient(
      { memory: testMemory(), clock, scheduler, dial, signal },
      "AutoEncrypt.Sign",
      ARGS,
    ),
  ).rejects.toThrow(
    "rpcinsecure: error establishing connection: dial tcp 10.0.0.1:8300: connect: connection refused",
  );
});
