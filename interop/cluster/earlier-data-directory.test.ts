/**
 * A server starts on the data directory of an earlier Rollcall, which followed the model of Consul 1.8. That server was killed. The
 * records named `early` are in its snapshot, and those named `late` only in its log.
 */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import {
  AgentProcess,
  createDirectory,
  eventually,
  RECORDED_ADDRESSES,
  run,
} from "../harness/index.ts";

const ROOT = "11111111-2222-3333-4444-555555555555";
const ARCHIVE = fileURLToPath(new URL("../testdata/data-dir-0.1.0.tgz", import.meta.url));

test("keeps its records, converts its intentions, and assigns virtual IPs", async () => {
  const dataDirectory = createDirectory();
  expect(await run(["tar", "-xzf", ARCHIVE, "-C", dataDirectory])).toMatchObject({ code: 0 });
  await using server = new AgentProcess("server", {
    name: "s1",
    address: RECORDED_ADDRESSES.earlierDataDirectory,
    dataDirectory,
    token: ROOT,
    flags: [
      "-bootstrap",
      `-hcl=acl { enabled = true, default_policy = "deny", tokens { agent = "${ROOT}" } }`,
    ],
  });
  const get = async (path: string): Promise<unknown> =>
    (await server.request(`/v1/${path}`)).json();
  const hasAddress = (services: unknown): boolean => JSON.stringify(services).includes('"240.0.0.');
  await eventually("the gateway has a virtual IP", () => get("catalog/service/exit"), hasAddress);
  const isConverted = (entry: unknown): boolean => "Hash" in (entry as object);
  await eventually(
    "the intentions are entries",
    () => get("config/service-intentions/late"),
    isConverted,
  );

  for (const name of ["early", "late"]) {
    expect(await get(`kv/${name}`)).toMatchObject([{ Value: "dg==" }]);
    expect(await get(`acl/policy/name/${name}`)).toMatchObject({ Rules: 'mesh = "read"' });
    await expect
      .poll(() => get(`catalog/service/${name}-proxy`))
      .toMatchObject([
        {
          ServiceTaggedAddresses: {
            "consul-virtual": { Address: expect.stringMatching(/^240\.0\.0\./) },
          },
          ServiceProxy: {
            TransparentProxy: { OutboundListenerPort: 15_002 },
            AccessLogs: { Enabled: true },
          },
        },
      ]);
    const sourcesOf = async (destination: string): Promise<unknown> =>
      ((await get(`config/service-intentions/${destination}`)) as { Sources: unknown }).Sources;
    expect(await sourcesOf(name)).toMatchObject([{ Name: "by-name", Action: "deny" }]);
    expect(await sourcesOf(`id-${name}`)).toMatchObject([{ Name: "by-id", Action: "allow" }]);
    expect(await sourcesOf(`l7-${name}`)).toMatchObject([
      { Name: "web", Permissions: [{ Action: "allow", HTTP: { PathPrefix: "/v1" } }] },
    ]);
  }
  expect(await get("connect/intentions/3ee07880-8fe5-48f9-9cbb-64a18777c8ab")).toMatchObject({
    Meta: { a: "1" },
  });
  expect(await get("config/mesh/mesh")).toMatchObject({
    TransparentProxy: { MeshDestinationsOnly: true },
  });
  expect(await get("agent/service/local-sidecar-proxy")).toMatchObject({
    Proxy: { TransparentProxy: { OutboundListenerPort: 15_003 }, AccessLogs: { Enabled: true } },
  });
  // The stored root expires at the end of 2036.
  if (new Date().getUTCFullYear() < 2036)
    expect(await get("agent/connect/ca/leaf/web")).toMatchObject({ Service: "web" });
  expect(await get("connect/ca/roots")).toMatchObject({
    Roots: [{ ID: "40:0e:98:0f:6e:61:a5:38:96:09:d1:bf:03:13:0e:b5:bf:70:bf:d7", Active: true }],
  });
});
