/** The redirects that servers follow when they call an identity provider. */
import { createServer } from "node:http";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { requestProvider } from "./provider.ts";

const BEARER = { headers: { authorization: ["Bearer secret"] } };

test.each([
  [301, "/keys/", {}, "200 OK"],
  [302, "http://10.0.0.1/keys/", BEARER, "200 OK"],
  [307, "/keys/", { body: "code" }, "200 OK"],
  [302, "https://10.0.0.2/keys/", {}, "dial tcp 10.0.0.2:443"],
  [302, "/keys", {}, "stopped after 10 redirects"],
  [302, "/keys/", { body: "code" }, "302 Found"],
  [302, "http://10.0.0.1:8500/keys/", {}, "302 Found"],
  [302, "http://169.254.169.254/", {}, "302 Found"],
  [302, "https://10.0.0.2/keys/", BEARER, "302 Found"],
  [307, "https://10.0.0.2/keys/", { body: "code" }, "307 Temporary Redirect"],
])("the redirect %i to %s of a request with %j ends with %s", async (code, location, more, end) => {
  const platform = simPlatform({ seed: 1 });
  const server = createServer(({ url }, response) => {
    response.writeHead(url === "/keys" ? code : 200, { location }).end();
  });
  await platform.network.listen({ host: "10.0.0.1", port: 80 }, (stream) => {
    server.emit("connection", stream);
  });
  const response = requestProvider(platform, { url: "http://10.0.0.1/keys", ca: "", ...more });
  expect(await platform.clock.until(response.then(({ status }) => status, String))).toContain(end);
});
