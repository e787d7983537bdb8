/** The permissions for config entries that concern several services. */
import { expect, test } from "vitest";
import { startTestAgent } from "../testkit.ts";

const SecretID = "aaaaaaaa-1111-4111-8111-aaaaaaaaaaaa";
const ENTRIES = [
  { Kind: "mesh" },
  { Kind: "proxy-defaults", Name: "global" },
  { Kind: "ingress-gateway", Name: "edge" },
  { Kind: "terminating-gateway", Name: "exit" },
];

test.each([
  ['mesh = "write"', 200],
  ['operator = "write"', 200],
  ['operator = "write" mesh = "read"', 403],
  ['service_prefix "" { policy = "write" }', 403],
])("a write with %s returns %i", async (Rules, status) => {
  await using agent = await startTestAgent(
    'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }',
  );
  const { clock } = agent.platform;
  await clock.until(agent.put("/v1/acl/policy?token=root", { Name: "p", Rules }));
  await clock.until(agent.put("/v1/acl/token?token=root", { SecretID, Policies: [{ Name: "p" }] }));
  for (const entry of ENTRIES) {
    const path = `/v1/config?token=${SecretID}`;
    const response = agent.send({ method: "PUT", path, body: JSON.stringify(entry) });
    expect((await clock.until(response)).status, entry.Kind).toBe(status);
  }
});
