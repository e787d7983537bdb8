/**
 * @module-tag root-namespaces
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { Host, HOST_NAMES } from "./host.ts";

test.each(HOST_NAMES)("the host %s has its own network and files", async (name) => {
  await using host = await Host.create(name);
  host.writeEtcFile("hosts", "10.1.2.3 db\n");
  expect((await host.run(["cat", "/etc/hosts"])).stdout).toBe("10.1.2.3 db\n");
  const { stdout } = await host.run(["ip", "-brief", "addr"]);
  expect(stdout.includes("::1/128")).toBe(name !== "no IPv6");
});
