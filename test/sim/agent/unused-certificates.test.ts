/** @module-tag ci */
import { expect, test } from "vitest";
import { startWorld } from "../../../src/agent/simulation/world.testkit.ts";
import { SWEEP_INTERVAL_MS } from "../../../src/limits/index.ts";

const token = "management-secret";
const hcl = `acl { enabled = true, default_policy = "deny"
  tokens { initial_management = "${token}", agent = "${token}" } }`;

test("an agent forgets the unused certificates of deleted tokens, and keeps all others", async () => {
  await using world = await startWorld("s1 c1", { hcl, token });
  const [{ clock }, client] = [world, world.agent("c1")];
  await world.leader();
  const create = (SecretID = "") =>
    client.json<Record<"AccessorID" | "SecretID", string>>("PUT /v1/acl/token", {
      SecretID,
      ServiceIdentities: [{ ServiceName: "web" }],
    });
  const [kept, deleted] = [await create(), await create()];
  const serialOf = async ({ SecretID }: typeof kept) => {
    const request = "GET /v1/agent/connect/ca/leaf/web";
    return (await client.json<{ SerialNumber: string }>(request, undefined, SecretID)).SerialNumber;
  };
  const [keptSerial, deletedSerial] = [await serialOf(kept), await serialOf(deleted)];

  await client.call(`DELETE /v1/acl/token/${deleted.AccessorID}`);
  await clock.run(2 * SWEEP_INTERVAL_MS + 1000);
  // Only a token with the same secret could get the cached certificate.
  expect(await serialOf(await create(deleted.SecretID))).not.toBe(deletedSerial);

  await clock.until(world.agent("s1").stop());
  await clock.run(4 * SWEEP_INTERVAL_MS);
  expect(await serialOf(kept)).toBe(keptSerial);
});
