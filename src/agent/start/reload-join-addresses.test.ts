/** A reload of `retry_join`. */
import { expect, test } from "vitest";
import { startWorld } from "../simulation/world.testkit.ts";
import { writeFile } from "../testkit.ts";

test.each([
  ["has lost all servers", '["10.0.0.1"]'],
  ["has never reached a server", '["10.0.0.99"]'],
  ["had no addresses", "[]"],
])("a client that %s joins the addresses of a reload at once", async (_, addresses) => {
  await using world = await startWorld("s1");
  const client = world.add("c1", { flags: ["-config-file=/join.hcl"] });
  await writeFile(client.platform, "/join.hcl", `retry_join = ${addresses}`);
  await world.clock.until(client.startOrThrow());
  await world.clock.run(5000);
  world.agent("s1").crash();
  await world.clock.run(62_000);

  const next = await world.startAlone("s2", { hcl: "bootstrap_expect = 1" });
  await world.leader([next]);
  await writeFile(client.platform, "/join.hcl", `retry_join = ["${next.host}"]`);
  await world.clock.until(client.agent.reload());
  await world.clock.run(2000);
  expect(await client.json("GET /v1/status/leader")).toBe(`${next.host}:8300`);
});
