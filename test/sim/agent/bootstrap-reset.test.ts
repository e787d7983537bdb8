/** The file `acl-bootstrap-reset` in the data directory of a server. */
import { expect, test } from "vitest";
import { writeFile } from "../../../src/agent/testkit.ts";
import { startWorld } from "../../../src/agent/simulation/world.testkit.ts";

test.each([
  ["INDEX\nINDEX\n", 200],
  [" INDEX)\r\n", 200],
  ["1\nINDEX\n", 500],
  ["index INDEX\n", 403],
])("the number at the start of the reset file %j counts: status %d", async (text, status) => {
  await using cluster = await startWorld("s1", { hcl: "acl { enabled = true }" });
  const leader = await cluster.leader();
  const bootstrap = () => leader.call("PUT /v1/acl/bootstrap");
  await bootstrap();
  const [index = ""] = /(?<=reset index: )\d+/.exec((await bootstrap()).body) ?? [];
  await writeFile(leader.platform, "/data/acl-bootstrap-reset", text.replaceAll("INDEX", index));
  expect((await bootstrap()).status).toBe(status);
});
