/** Tests values in the forms in which people type them, or in which templates insert them. */
import { expect, test } from "vitest";
import { loadConfig } from "./load-config.ts";
import { platformWithFiles } from "./testkit.ts";

const load = async (hcl: string) =>
  loadConfig({ platform: await platformWithFiles(), argv: ["-dev", `-hcl=${hcl}`] });

const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

test.each([`"${KEY}\\n"`, `"${KEY}\\r\\n"`, `<<EOF\n${KEY}\nEOF\n`])(
  "accepts the line break in encrypt = %j",
  async (value) => {
    const { config } = await load(`encrypt = ${value}`);
    expect(config.gossip.encrypt.trim()).toBe(KEY);
  },
);

test.each(["10.0.0.1,10.0.0.2", "10.0.0.1, 10.0.0.2,", "10.0.0.1 10.0.0.2"])(
  "joins each address in %j, and warns",
  async (text) => {
    const { config, warnings } = await load(`retry_join = ["${text}"]`);
    expect(config.gossip.lan.retryJoin).toEqual(["10.0.0.1", "10.0.0.2"]);
    expect(warnings).toEqual([
      `retry_join: each address needs its own string. Reading "${text}" as ["10.0.0.1", "10.0.0.2"]`,
    ]);
  },
);

test.each([
  [" 10.0.0.1\\n", "10.0.0.1"],
  ["provider=k8s label_selector=a=b,c=d", "provider=k8s label_selector=a=b,c=d"],
])("reads %j as one entry of retry_join", async (text, entry) => {
  const { config, warnings } = await load(`retry_join = ["${text}"]`);
  expect(config.gossip.lan.retryJoin).toEqual([entry]);
  expect(warnings).toEqual([]);
});
