import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { withoutListener } from "./own-address.ts";

test.each([
  ["127.0.0.1", "127.0.0.1", 80, true],
  ["127.0.0.1", "127.0.0.1", 81, false],
  ["127.0.0.1", "localhost", 80, true],
  ["127.0.0.1", "0.0.0.0", 80, true],
  ["127.0.0.1", "::FFFF:127.0.0.1", 80, true],
  ["127.0.0.1", "127.0.0.2", 80, false],
  ["127.0.0.1", "10.0.0.5", 80, false],
  ["127.0.0.1", "unknown.example", 80, false],
  ["::1", "::", 80, true],
  ["0.0.0.0", "10.0.0.5", 80, true],
  ["0.0.0.0", "127.0.0.2", 80, true],
  ["::", "10.0.0.5", 80, true],
  ["0.0.0.0", "10.0.0.6", 80, false],
])("a listener on %s:80 is the instance %s:%i: %s", async (own, host, port, isSkipped) => {
  const { clock, network } = simPlatform({ seed: 1 });
  const platform = { clock, network: network.at("10.0.0.5") };
  const other = { address: { host: "10.0.0.9", port: 80 }, weight: 1 };
  const targets = [{ address: { host, port }, weight: 1 }, other];
  const kept = await withoutListener(platform, { host: own, port: 80 }, targets);
  expect(kept).toEqual(isSkipped ? [other] : targets);
});
