/** What commands do when the agent refuses a request. */
import { expect, test } from "vitest";
import { runScripted } from "./testkit.ts";

const ID = "11111111-2222-3333-4444-555555555555";

test.each([
  "acl auth-method list",
  "acl binding-rule list",
  "acl bootstrap",
  "acl explain key a read",
  `acl policy read -id=${ID}`,
  "acl role list",
  "acl set-agent-token default a",
  "acl token read -self",
  "backup list",
  "catalog nodes",
  "config read -kind=service-defaults -name=a",
  "connect ca get-config",
  "connect envoy -sidecar-for=a",
  "connect proxy -sidecar-for=a",
  "debug",
  "event -name=a",
  "exec a",
  "force-leave a",
  "history",
  "history purge",
  "info",
  "intention check a b",
  `intention get ${ID}`,
  "intention list",
  "join a",
  "keyring -list",
  "kv delete a",
  "kv export",
  "kv get a",
  "kv get a//b",
  "kv get -keys a",
  "kv get -recurse a",
  "kv put a",
  "kv restore a",
  "kv restore -recurse a",
  "kv tree",
  "leave",
  "lock a b",
  "logout -token=a",
  "maint",
  "members",
  "monitor",
  "operator accept-source a",
  "operator autopilot state",
  "operator raft list-peers",
  "query create a",
  "query delete a",
  "query list",
  "query run a",
  "reload",
  "rtt a b",
  "secure init -existing",
  "services deregister -id=a",
  "snapshot save a",
  "top",
  "troubleshoot a b",
  "undo 1",
  "usage unused",
  "watch -type=nodes",
])("%s prints the reason", async (command) => {
  const responses = Array.from({ length: 5 }, () => ({ status: 403, body: "ACL not found" }));
  const { exitCode, stderr } = await runScripted({ args: command.split(" "), responses });
  expect(stderr).toContain("ACL not found");
  expect(exitCode).not.toBe(0);
});

test.each([
  ["event -name=a", "PUT /v1/event/fire/a"],
  ["exec a", "PUT /v1/session/create"],
  ["lock a b", "PUT /v1/session/create"],
  ["maint", "GET /v1/agent/checks"],
  ["watch -type=nodes", "GET /v1/catalog/nodes"],
])("%s needs no agent:read", async (command, request) => {
  const denied = { status: 403, body: "Permission denied: token lacks permission 'agent:read'" };
  const next = command.startsWith("watch") ? [{ status: 200, body: "null" }] : [];
  const { requests } = await runScripted({
    args: command.split(" "),
    responses: [...next, denied, ...next],
  });
  expect(requests[1 + next.length]?.request).toBe(request);
});
