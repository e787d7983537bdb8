/** Requests to `/v1/operator/keyring` of a client agent. */
import { expect, test } from "vitest";
import { startWorld } from "../simulation/world.testkit.ts";

const [OLD_KEY, NEW_KEY] = [1, 2].map((fill) => Buffer.alloc(32, fill).toString("base64"));
const SETTINGS = `encrypt = "${OLD_KEY}"
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "root", agent = "root" } }`;

test("a client agent passes keyring requests to a server, which checks their token", async () => {
  await using cluster = await startWorld("s1", { hcl: SETTINGS });
  await cluster.leader();
  const client = await cluster.startClient(SETTINGS);
  const send = (method: string, query: string, body = "") =>
    client.call(`${method} /v1/operator/keyring${query}`, body);
  const body = JSON.stringify({ Key: NEW_KEY });

  expect((await send("POST", "", body)).status).toBe(403);
  expect((await send("GET", "")).status).toBe(403);
  expect((await send("POST", "?token=root", body)).status).toBe(200);
  expect(JSON.parse((await send("GET", "?token=root")).body)).toMatchObject([
    { WAN: true, Keys: { [`${NEW_KEY}`]: 1 } },
    { WAN: false, Keys: { [`${NEW_KEY}`]: 2 } },
  ]);
});
