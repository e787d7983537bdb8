/** Compares `config_entries.bootstrap` with a real Consul server: the entries that it creates, and the errors of `validate`. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import {
  eventually,
  http,
  LIKE_CONSUL_1_8,
  Program,
  ROLLCALL,
  run,
  startAgentAt,
} from "../harness/testkit.ts";

const OWN = "127.0.26.41";
const CONSUL = "127.0.26.42";

const directory = mkdtempSync(join(tmpdir(), "bootstrap-entries-"));
afterAll(() => rmSync(directory, { recursive: true }));

function writeConfig(entries: string): string {
  const path = join(directory, "agent.hcl");
  const required = `data_dir = "${directory}"\nbind_addr = "127.0.0.1"`;
  writeFileSync(path, `${required}\nconfig_entries {\n${entries}\n}`);
  return path;
}

test("creates the same entries as Consul", { timeout: 120_000 }, async () => {
  const path = writeConfig(`
    bootstrap {
      kind = "proxy-defaults"
      name = "global"
      config { protocol = "http" nested { count = 1 } }
      mesh_gateway { mode = "local" }
    }
    bootstrap { Kind = "service-defaults" Name = "db" Protocol = "HTTP" }
    bootstrap { kind = "service-defaults" name = "db" protocol = "grpc" }
    bootstrap {
      kind = "service-resolver"
      name = "web"
      connect_timeout = "3s"
      subsets { v1 { filter = "Service.Meta.version == v1" } v2 { only_passing = true } }
    }
    bootstrap {
      kind = "service-router"
      name = "web"
      routes { match { http { path_prefix = "/a" } } destination { service_subset = "v1" } }
    }`);
  const flags = [`-config-file=${path}`, `-bind=${CONSUL}`, `-client=${CONSUL}`];
  await using _consul = new Program(["consul", "agent", "-dev", ...flags]);
  await using _agent = await startAgentAt(OWN, [LIKE_CONSUL_1_8, `-config-file=${path}`]);
  const readLast = () => http(CONSUL, "/v1/config/service-router/web");
  await eventually("Consul has the entries", readLast, ({ status }) => status === 200, 60_000);
  const list = async (address: string, kind: string): Promise<unknown> =>
    JSON.parse((await http(address, `/v1/config/${kind}`)).body, (key, value: unknown) =>
      key.endsWith("Index") ? undefined : value,
    );
  for (const kind of ["proxy-defaults", "service-defaults", "service-resolver", "service-router"]) {
    expect(await list(OWN, kind)).toEqual(await list(CONSUL, kind));
  }
});

test.each([
  'kind = "x"',
  'name = "web"',
  'kind = "service-defaults" name = "web" unknown = 1',
  'kind = "service-splitter" name = "web"',
])("refuses { %s } with the text of Consul", async (entry) => {
  const path = writeConfig(`bootstrap = [{ ${entry} }]`);
  const validateWith = async (program: string): Promise<unknown> => {
    const { code, stderr } = await run([program, "validate", path]);
    return { code, error: stderr.trim() };
  };
  expect(await validateWith(ROLLCALL)).toEqual(await validateWith("consul"));
});
