/**
 * `rollcall kv sync` and `kv export -dir` with an agent of Consul 1.8, which accepts only 64
 * operations in a transaction, and does not report that it has hidden keys.
 *
 * @module-tag consul-1_8
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createDirectory, eventually, ROLLCALL, run, startDevAgent } from "../harness/index.ts";

const ROOT = "11111111-1111-1111-1111-111111111111";
const ACL = `-hcl=acl { enabled = true default_policy = "deny" tokens { master = "${ROOT}" } }`;

test("adapts to the size of its transactions, and exports only with a management token", async () => {
  await using agent = await startDevAgent({ implementation: "consul-1.8", flags: [ACL] });
  async function rollcall(line: string, token = ROOT): Promise<string> {
    const env = [`CONSUL_HTTP_ADDR=${agent.address}:8500`, `CONSUL_HTTP_TOKEN=${token}`];
    const { stdout, stderr } = await run(["env", ...env, ROLLCALL, ...line.split(" ")]);
    return stdout + stderr;
  }
  await eventually(
    "a policy",
    () => rollcall('acl policy create -name=reader -rules=key_prefix"app/k1"{policy="read"}'),
    (output) => output.startsWith("ID:"),
  );

  const files = createDirectory();
  for (let at = 0; at < 65; at++) writeFileSync(join(files, `k${at}`), "1");
  expect(await rollcall(`kv sync -yes ${files} app`)).toContain(
    "Nothing was written. Pass -batches",
  );
  expect(await rollcall(`kv sync -yes -batches ${files} app`)).toContain(
    "Applied 65 changes in 2 transactions.",
  );
  // The transaction has no room to test the unchanged keys.
  writeFileSync(join(files, "new"), "1");
  expect(await rollcall(`kv sync -yes ${files} app`)).toContain("1 change in one transaction.");

  const created = await rollcall("acl token create -policy-name=reader -format=json");
  const { SecretID } = JSON.parse(created) as { readonly SecretID: string };
  const exportKeys = `kv export -dir=${join(createDirectory(), "new")} app`;
  expect(await rollcall(exportKeys, SecretID)).toContain("global-management");
  expect(await rollcall(exportKeys)).toContain("Exported 66 keys");
});
