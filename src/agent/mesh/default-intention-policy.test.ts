import { expect, test } from "vitest";
import { startTestAgent } from "../testkit.ts";

const aclsThatDeny =
  'acl { enabled = true, default_policy = "deny", tokens { master = "root", default = "root" } }';

test.each([
  ["", true],
  ['default_intention_policy = "deny"', false],
  [aclsThatDeny, false],
  [`${aclsThatDeny} default_intention_policy = "allow"`, true],
])(
  "with the configuration '%s', a connection without an intention is allowed: %s",
  async (hcl, isAllowed) => {
    await using agent = await startTestAgent(hcl);
    const { clock } = agent.platform;
    const check = agent.get("/v1/connect/intentions/check?source=web&destination=db");
    expect(await clock.until(check)).toEqual({ Allowed: isAllowed });
    const { TrustDomain } = (await agent.get("/v1/connect/ca/roots")) as { TrustDomain: string };
    const ClientCertURI = `spiffe://${TrustDomain}/ns/default/dc/dc1/svc/web`;
    const body = { Target: "db", ClientCertURI };
    const response = await agent.request("POST /v1/agent/connect/authorize", body);
    expect(JSON.parse(response.body)).toMatchObject({ Authorized: isAllowed });
  },
);
