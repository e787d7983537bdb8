import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { ZERO_CA_ROOT, ZERO_ISSUED_CERTIFICATE } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { fakeAgent, headerOf, META, startTestServer, type Handlers } from "../testkit.ts";

const ROOT = { ...ZERO_CA_ROOT, ID: "a", RootCert: "root\n", IntermediateCerts: ["intermediate"] };
const ROOTS = { ActiveRootID: "a", TrustDomain: "x.consul", Roots: [ROOT] };
const CONFIGURATION = {
  Provider: "consul",
  Config: { PrivateKey: "secret", LeafCertTTL: "72h" },
  State: null,
  ForceWithoutCrossSigning: false,
  CreateIndex: 5,
  ModifyIndex: 5,
};

const serve = (handlers: Handlers, agent = fakeAgent()) =>
  startTestServer({ platform: simPlatform({ seed: 1 }), handlers, agent });

test("returns the roots and their intermediates as PEM text", async () => {
  await using server = await serve({ "ConnectCA.Roots": () => ({ value: ROOTS, meta: META }) });
  const response = await server.send({ path: "/v1/connect/ca/roots?pem=true" });
  expect(response.body).toBe("root\nintermediate\n");
  expect(headerOf(response, "content-type")).toBe("application/pem-certificate-chain");
  const invalid = await server.send({ path: "/v1/connect/ca/roots?pem=x" });
  expect(invalid.status).toBe(400);
});

test("does not show the private key of a Consul server", async () => {
  await using server = await serve({ "ConnectCA.ConfigurationGet": () => CONFIGURATION });
  const { body } = await server.send({ path: "/v1/connect/ca/configuration" });
  expect(JSON.parse(body)).toMatchObject({
    Config: { PrivateKey: "<hidden>", LeafCertTTL: "72h" },
  });
});

test("returns the certificate of a service with its index and age", async () => {
  const requests: unknown[] = [];
  const agent = fakeAgent({
    leafCertificate: async (request) => {
      requests.push(request);
      const certificate = { ...ZERO_ISSUED_CERTIFICATE, Service: "web", ModifyIndex: 12 };
      return { certificate, ageMs: request.minIndex === 0 ? undefined : 3500 };
    },
  });
  await using server = await serve({}, agent);
  const path = "/v1/agent/connect/ca/leaf/web";
  const issued = await server.send({ path, headers: { "X-Consul-Token": "t" } });
  const cached = await server.send({ path: `${path}?index=11&wait=0s` });
  const shown = ["x-consul-index", "x-cache", "age"];
  expect(shown.map((name) => headerOf(issued, name))).toEqual(["12", "MISS", undefined]);
  expect(shown.map((name) => headerOf(cached, name))).toEqual(["12", "HIT", "3"]);
  expect(requests).toMatchObject([
    { service: "web", token: "t", minIndex: 0 },
    { service: "web", token: "", minIndex: 11 },
  ]);
  expect((await server.send({ path: "/v1/agent/connect/ca/leaf/" })).status).toBe(500);
  const invalid = await server.send({ path: "/v1/agent/connect/ca/leaf/%ff" });
  expect(invalid.body).toBe("The name of the service is not valid UTF-8");
});

test("returns status 429 if the servers sign too many certificates", async () => {
  const agent = fakeAgent({
    leafCertificate: () => Promise.reject(new RollcallError("request/rate-limited")),
  });
  await using server = await serve({}, agent);
  const response = await server.send({ path: "/v1/agent/connect/ca/leaf/web" });
  expect(response).toMatchObject({ status: 429, body: "Rate limit reached, try again later" });
});
