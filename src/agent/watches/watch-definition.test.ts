import { expect, test } from "vitest";
import { loadConfig } from "../../config/index.ts";
import { platformWithFiles } from "../../config/testkit.ts";
import { watchDefinition, type WatchDefinition } from "./watch-definition.ts";

async function parse(keys: string): Promise<WatchDefinition> {
  const argv = ["-dev", `-hcl=watches = [{ ${keys} }]`];
  const { config } = await loadConfig({ argv, platform: await platformWithFiles() });
  return watchDefinition(config.watches[0] ?? {});
}

test.each([
  ['type = "key" key = "k" datacenter = "dc2" stale = true', "/v1/kv/k dc=dc2 stale="],
  ['type = "keyprefix" prefix = "p/"', "/v1/kv/p/ recurse="],
  [
    'type = "service" service = "web" tag = ["a", "b"] passingonly = true filter = "f"',
    "/v1/health/service/web passing=1 tag=a tag=b filter=f",
  ],
  ['type = "checks" state = "critical"', "/v1/health/state/critical"],
  ['type = "event" name = "deploy"', "/v1/event/list name=deploy"],
  ['type = "agent_service" service_id = "web-1"', "/v1/agent/service/web-1"],
])("%s requests %s", async (keys, request) => {
  const { plan } = await parse(`${keys} args = ["run"]`);
  expect([plan.path, ...plan.query.map((pair) => pair.join("="))].join(" ")).toBe(request);
});

test("reads the token and the handler", async () => {
  expect(await parse('type = "nodes" token = "t" handler = "run"')).toMatchObject({
    token: "t",
    handler: { kind: "script", text: "run" },
  });
  const { handler } = await parse(`type = "nodes" handler_type = "http" http_handler_config {
    path = "https://a/b" method = "PUT" timeout = "3s" header { a = ["b"] } tls_skip_verify = true }`);
  expect(handler).toEqual({
    kind: "http",
    request: {
      url: expect.objectContaining({ scheme: "https", authority: "a", path: "/b", query: "" }),
      method: "PUT",
      timeoutMs: 3000,
      headers: { a: ["b"] },
      skipVerify: true,
    },
  });
});

const HOOK = 'type = "nodes" handler_type = "http" http_handler_config { path = "http://a"';

test.each([
  [
    'type = "service" service = "a" passingonly = "yes" args = ["a"]',
    "Expecting passingonly to be a boolean",
  ],
  ['type = "nodes" stale = "yes" args = ["a"]', "Expecting stale to be a boolean"],
  ['type = "service" service = ["a", "b"] args = ["a"]', "Expecting service to be a string"],
  [
    'type = "nodes" args = ["a"] http_handler_config {}',
    "Invalid parameters: [http_handler_config]",
  ],
  [`${HOOK} } args = ["a"]`, "Only one watch handler allowed"],
  [`${HOOK} headers { a = ["b"] } }`, "invalid key headers"],
  ['type = "connect_roots" args = ["a"]', "Unsupported watch type: connect_roots"],
])("refuses %s", async (keys, error) => {
  await expect(parse(keys)).rejects.toThrow(error);
});
