import { expect, test } from "vitest";
import { ApiResponse } from "../../api/index.ts";
import { settingsOf } from "./settings.ts";

test("refuses an upstream of a peer, instead of connecting to the local service of that name", () => {
  const Upstreams = [{ DestinationName: "db", DestinationPeer: "other", LocalBindPort: 1 }];
  const body = JSON.stringify({ Kind: "connect-proxy", Proxy: { Upstreams } });
  const endpoint = "GET /v1/agent/service/:service";
  const registration = new ApiResponse({ status: 200, body, headers: new Map() }, endpoint).value();
  expect(() => settingsOf(registration)).toThrow("DestinationPeer is not supported");
});
