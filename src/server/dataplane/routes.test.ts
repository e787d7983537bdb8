import { expect, test } from "vitest";
import { encode, type Call } from "../../grpc/index.ts";
import { errorOfText } from "../../rpc/call-failure.ts";
import type { DataplaneContext } from "./dataplane-context.ts";
import { LOGIN } from "./dataplane-proto.ts";
import { dataplaneRoutes } from "./routes.ts";

test.each([
  ["The login could not be checked, try again later: get keys failed: 500", "unavailable"],
  ["error verifying token: failed to verify id token signature", "unauthenticated"],
  ['ACL not found: auth method "ci" not found', "invalidArgument"],
])("a login that fails with '%s' has the status %s", async (text, status) => {
  const context = {
    config: { datacenter: "dc1" },
    tokens: {},
    delegate: { call: () => Promise.reject(errorOfText(text)) },
  } as unknown as DataplaneContext;
  const route = dataplaneRoutes(context).write.find(({ path }) => path === LOGIN.path);
  const request = encode(LOGIN.request, { AuthMethod: "ci", BearerToken: "jwt" });

  const login = route?.handle(request, {} as Call, new AbortController().signal);
  await expect(login).rejects.toMatchObject({ status });
});
