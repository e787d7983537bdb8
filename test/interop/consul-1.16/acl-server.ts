/** Starts the HTTP server and the ACL handlers of a server, without an agent. */
import { simPlatform } from "../../../src/platform/sim/index.ts";
import type { MethodName } from "../../../src/rpc/index.ts";
import { aclUnderTest } from "../../../src/server/access/testkit.ts";
import type { AclConfig } from "../../../src/config/index.ts";
import { startTestServer, type TestServer } from "../../../src/http/testkit.ts";

export async function startAclServer(acl: AclConfig): Promise<TestServer> {
  const { delegate } = await aclUnderTest(acl);
  const handlers = new Proxy(
    {},
    {
      get: (_, method) => (args: object) => delegate.call(method as MethodName, args),
    },
  );
  return startTestServer({ platform: simPlatform({ seed: 1 }), handlers, config: { acl } });
}
