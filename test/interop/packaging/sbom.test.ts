/**
 * The SBOM of a release, for the present bundle.
 *
 * @module-tag executable-node
 * @module-tag nightly
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { AGENT_NODE, ROLLCALL, run } from "../harness/index.ts";

const path = (name: string): string => fileURLToPath(new URL(`../../../${name}`, import.meta.url));

type Component = Readonly<{ name: string; version?: string }>;

test("lists all that has a license in the bundle, all dependencies, Node and OpenSSL", async () => {
  const script = path("scripts/release/sbom.ts");
  const { code, stdout, stderr } = await run([AGENT_NODE, script, `linux-${process.arch}`]);
  expect(code, stderr).toBe(0);
  const { metadata, components } = JSON.parse(stdout) as {
    metadata: { component: Component };
    components: Component[];
  };
  const listed = [metadata.component, ...components].map(({ name, version = "" }) =>
    `${name} ${version}`.trim(),
  );
  expect(new Set(listed).size).toBe(listed.length);

  const licensed = (await run([ROLLCALL, "licenses"])).stdout
    .split(`${"=".repeat(80)}\n`)
    .filter((_, at) => at % 2 === 1)
    .map((title) => title.replace(/ \(.*\n/, ""));
  expect(licensed).toContainEqual(expect.stringMatching(/^tslib \d/));
  const { dependencies } = JSON.parse(readFileSync(path("package.json"), "utf8")) as {
    dependencies: Record<string, string>;
  };
  const versions = await run([AGENT_NODE, "--print", "JSON.stringify(process.versions)"]);
  const { node, openssl } = JSON.parse(versions.stdout) as Record<"node" | "openssl", string>;
  const expected = [
    ...licensed,
    ...Object.entries(dependencies).map((entry) => entry.join(" ")),
    `node.js ${node}`,
    `openssl ${openssl}`,
  ];
  expect(expected.filter((part) => !listed.includes(part))).toEqual([]);
  expect(listed.filter((part) => /^(lightningcss|vitest|yargs) /.test(part))).toEqual([]);
});
