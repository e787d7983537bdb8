/**
 * Compares `config_entries.bootstrap` with the recording of a Consul server: the entries that it
 * creates, and the errors of `validate`.
 *
 * @module-tag ci
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "vitest";
import {
  createDirectory,
  eventually,
  PROGRAMS,
  run,
  startDevAgent,
  tagsOf,
  type Implementation,
} from "../harness/index.ts";
import { RECORDED_PROGRAMS, RecordedResults } from "../harness/recorded-results.ts";

const recorded = new RecordedResults("bootstrap-entries-1.16.json");

/**
 * Drops the indexes, and the hash of an entry with `Config`. Consul hashes a number in `Config` as
 * an integer if it comes from a file, and as a float if it comes from the API.
 */
function comparable(this: object, key: string, value: unknown): unknown {
  return key.endsWith("Index") || (key === "Hash" && "Config" in this) ? undefined : value;
}

function writeConfig(entries: string): string {
  const directory = createDirectory();
  const path = join(directory, "agent.hcl");
  const required = `data_dir = "${directory}"\nbind_addr = "127.0.0.1"`;
  writeFileSync(path, `${required}\nconfig_entries {\n${entries}\n}`);
  return path;
}

for (const implementation of RECORDED_PROGRAMS) {
  describe(implementation, { tags: tagsOf(implementation) }, () => defineTests(implementation));
}

function defineTests(implementation: Implementation): void {
  test("creates the same entries as Consul", async () => {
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
    const flags = [`-config-file=${path}`];
    await using agent = await startDevAgent({ implementation, flags });
    const readLast = () => agent.request("/v1/config/service-router/web");
    await eventually("the agent has the entries", readLast, ({ status }) => status === 200);
    for (const kind of [
      "proxy-defaults",
      "service-defaults",
      "service-resolver",
      "service-router",
    ]) {
      const { body } = await agent.request(`/v1/config/${kind}`);
      recorded.expectNext(implementation, JSON.parse(body, comparable));
    }
  });

  test.each([
    'kind = "x"',
    'name = "web"',
    'kind = "service-defaults" name = "web" unknown = 1',
    'kind = "service-splitter" name = "web"',
  ])("refuses { %s } with the text of Consul", async (entry) => {
    const path = writeConfig(`bootstrap = [{ ${entry} }]`);
    const { code, stderr } = await run([PROGRAMS[implementation], "validate", path]);
    recorded.expectNext(implementation, { code, error: stderr.trim().replaceAll(path, "FILE") });
  });
}
