import { beforeAll, expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { parseCommandFlags } from "../base/flags.ts";
import { createTestHost } from "../testkit.ts";
import { instanceDefinitionFrom } from "./instance-definition.ts";
import { run } from "./run.ts";

beforeAll(() => import("../services/registration.ts"));

/** @param file the content of a `-service` file */
async function define(line: string, file?: string) {
  const platform = simPlatform({ seed: 1 });
  platform.network.addInterface({ name: "eth0", address: "10.0.0.5", internal: false });
  await platform.disk.replace("/web.hcl", Buffer.from(file ?? ""));

  const argv = [...line.split(" "), ...(file === undefined ? [] : ["-service=/web.hcl"])];
  const context = { ...createTestHost(platform).host, ...parseCommandFlags(run.flags, argv), argv };
  return instanceDefinitionFrom(context);
}

const { hostname } = simPlatform({ seed: 1 }).host;

test.each([
  ["-port=80", "web-80", "listening", "127.0.0.1"],
  ["-port=80 -check=tcp", "web-80", "tcp", "127.0.0.1"],
  ["-port=80 -id=one -check=/up", "one", { path: "/up" }, "127.0.0.1"],
  ["-port=80 -address=10.0.0.5", "web-10.0.0.5-80", "listening", "10.0.0.5"],
  ["-port=80 -address=127.0.0.9", "web-127.0.0.9-80", "listening", "127.0.0.9"],
  ["-port=80 -address={{GetPrivateIP}}", "web-10.0.0.5-80", "listening", "10.0.0.5"],
  ["-port=80 -address=10.9.0.1 -check=/", "web-10.9.0.1-80", { path: "/" }, "127.0.0.1"],
  ["-port=80 -address=10.9.0.1 -check-command=true", "web-10.9.0.1-80", "listening", "127.0.0.1"],
  ["-port=80 -address=unresolved.test", "web-unresolved.test-80", "listening", "127.0.0.1"],
  ["-check-command=true", `web-${hostname}`, undefined, undefined],
])("%s defines the instance %s", async (line, ID, probe, localHost) => {
  expect(await define(`-name=web ${line}`)).toMatchObject({ service: { ID }, probe, localHost });
});

const WITH_CHECK = `service {
  name = "web" port = 80 tags = ["a"] meta { team = "shop" } weights { passing = 3 warning = 1 }
  check { http = "https://localhost:81/up" header { Host = ["shop.test"] } interval = "2s" }
}`;

test("a file's checks replace the probe, and its other fields are kept", async () => {
  const { service, probe } = await define("-address=10.9.0.1", WITH_CHECK);
  expect(probe).toBeUndefined();
  expect(service).not.toHaveProperty("Check");
  expect(service).toMatchObject({
    ID: "web-10.9.0.1-80",
    Tags: ["a"],
    Meta: { team: "shop" },
    Weights: { Passing: 3 },
    Checks: [{ HTTP: "https://localhost:81/up", Header: { Host: ["shop.test"] }, Interval: "2s" }],
  });
});

test("flags override a file", async () => {
  expect(await define("-name=api -port=90 -tag=b -weight=7 -check=/", WITH_CHECK)).toMatchObject({
    service: { ID: "api-90", Name: "api", Port: 90, Tags: ["b"], Weights: { Passing: 7 } },
    probe: { path: "/" },
  });
});

test.each([
  ["-port=80", { Name: "Listening", TCP: "127.0.0.1:80" }],
  ["-port=80 -check=/up", { HTTP: "http://127.0.0.1:80/up" }],
])("an app behind a sidecar is checked on loopback with %s", async (line, check) => {
  const file = 'service { name = "web" id = "one" connect { sidecar_service {} } }';
  expect(await define(line, file)).toMatchObject({
    service: { ID: "one", Checks: [check], Connect: { SidecarService: {} } },
    probe: undefined,
  });
});

test.each(["", 'services = [{ name = "a" }, { name = "b" }]'])("refuses the file %j", (file) =>
  expect(define("-port=80", file)).rejects.toThrow(file ? "exactly one service" : "no service"),
);
