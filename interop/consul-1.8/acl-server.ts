/** Starts the HTTP server and the ACL handlers of a server, without an agent. */
import { testConfig } from "../../src/config/testkit.ts";
import { simPlatform } from "../../src/platform/sim/index.ts";
import type { Platform } from "../../src/platform/index.ts";
import type { MethodName } from "../../src/rpc/index.ts";
import { aclUnderTest } from "../../src/server/access/testkit.ts";
import type { AclConfig } from "../../src/config/index.ts";
import { startTestServer, type TestServer } from "../../src/http/testkit.ts";

/** @param loginPlatform how logins reach identity providers */
export async function startAclServer(
  acl: AclConfig,
  apiCompatibility: "1.8" | "current",
  loginPlatform?: Platform,
): Promise<TestServer> {
  const { delegate } = await aclUnderTest(
    acl,
    loginPlatform,
    undefined,
    apiCompatibility === "1.8" ? "old" : undefined,
  );
  const handlers = new Proxy(
    {},
    {
      get: (_, method) => (args: object) => delegate.call(method as MethodName, args),
    },
  );
  const config = { acl, http: { ...testConfig.http, apiCompatibility } };
  return startTestServer({ platform: simPlatform({ seed: 1 }), handlers, config });
}
