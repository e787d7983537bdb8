import { expect, test } from "vitest";
import { pageOf, pathOf } from "./routes.ts";

test.each([
  ["", { name: "overview", dc: "here" }],
  ["dc1/services", { name: "services", dc: "dc1" }],
  ["dc1/services/web", { name: "service", dc: "dc1", service: "web" }],
  ["dc1/services/a%2Fb/diagnose", { name: "lookup", dc: "dc1", service: "a/b" }],
  [
    "dc1/services/web/instances/n1/web-1",
    { name: "service", dc: "dc1", service: "web", instance: { node: "n1", id: "web-1" } },
  ],
  ["dc1/queries/a1", { name: "query", dc: "dc1", id: "a1" }],
  ["dc1/nodes/n1", { name: "node", dc: "dc1", node: "n1" }],
  ["dc1/kv/", { name: "kv", dc: "dc1", path: "" }],
  ["dc1/kv/app/", { name: "kv", dc: "dc1", path: "app/" }],
  ["dc1/kv/app/a%20b/edit", { name: "kv", dc: "dc1", path: "app/a b" }],
  ["dc1/kv/app/edit/edit", { name: "kv", dc: "dc1", path: "app/edit" }],
  ["dc1/kv/app/create", { name: "create-key", dc: "dc1", folder: "app/" }],
  ["dc1/intentions", { name: "intentions", dc: "dc1", service: "" }],
  ["dc1/services/web/intentions", { name: "intentions", dc: "dc1", service: "web" }],
  ["dc1/changes", { name: "changes", dc: "dc1" }],
  ["dc1/acls/policies", { name: "access", dc: "dc1", section: "policies" }],
  ["dc1/acls/check", { name: "access", dc: "dc1", section: "check" }],
  ["dc1/acls/roles/a1", { name: "access-record", dc: "dc1", kind: "roles", id: "a1" }],
  ["dc1/acls/tokens/create", { name: "access-record", dc: "dc1", kind: "tokens", id: "" }],
  ["dc1/config", { name: "config-entries", dc: "dc1" }],
  ["dc1/config/mesh/", { name: "config-entry", dc: "dc1", kind: "mesh", entry: "" }],
  [
    "dc1/config/tcp-route/a%2Fb",
    { name: "config-entry", dc: "dc1", kind: "tcp-route", entry: "a/b" },
  ],
  ["dc1/peers", { name: "peerings", dc: "dc1", peer: "" }],
  ["dc1/peers/west", { name: "peerings", dc: "dc1", peer: "west" }],
  ["dc1/cluster", { name: "cluster", dc: "dc1" }],
  ["dc1/preferences", { name: "preferences", dc: "dc1" }],
])("%s is the page %o", (path, page) => {
  expect(pageOf(path, "here")).toEqual(page);
  if (path !== "") expect(pathOf(pageOf(path, "here"))).toBe(path);
});

test.each([
  ["dc1/services/web/instances", "dc1/services/web/instances"],
  ["dc1/services/web/tags", "dc1/services/web/instances"],
  ["dc1/services/web/timeline", "dc1/services/web/changes"],
  ["dc1/services/web/routing", "dc1/services/web/mesh"],
  ["dc1/services/web/lookup", "dc1/services/web/diagnose"],
  ["dc1/services/web/troubleshoot", "dc1/services/web/diagnose/connection"],
  ["dc1/overview/server-status", "dc1/cluster"],
  ["dc1/status", "dc1/cluster"],
  ["dc1/datacenters", "dc1/cluster/datacenters"],
  ["setting", "dc1/preferences"],
  ["settings", "dc1/preferences"],
  ["dc1/kv", "dc1/kv/"],
  ["dc1/nodes/n1/lock-sessions", "dc1/nodes/n1"],
  ["dc1", "dc1/overview"],
  ["dc1/acls", "dc1/acls/tokens"],
  ["_default/~team/dc1/services/web/intentions/create", "dc1/services/web/intentions"],
  ["dc1/services/web/upstreams", "dc1/services/web/mesh"],
  ["dc1/services/web/instances/n1/web-1/health-checks", "dc1/services/web/instances/n1/web-1"],
])("the path %s of Consul's UI leads to %s", (path, expected) => {
  expect(pathOf(pageOf(path, "dc1"))).toBe(expected);
});

test("opens an auth method for each of Consul's tabs", () => {
  expect(pageOf("dc1/acls/auth-methods", "dc1")).toMatchObject({ section: "auth-methods" });
  expect(pageOf("dc1/acls/auth-methods/ci/binding-rules", "dc1")).toMatchObject({ id: "ci" });
  const named = { name: "access-record", dc: "dc1", kind: "auth-methods", id: "create" } as const;
  expect(pageOf(pathOf(named), "dc1")).toEqual(named);
  expect(pageOf("dc1/acls/other", "dc1")).toMatchObject({ name: "missing" });
});
