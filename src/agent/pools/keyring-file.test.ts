/** Tests gossip keys with the line break that a template or a heredoc leaves at their end. */
import { expect, test } from "vitest";
import { loadConfig } from "../../config/index.ts";
import { platformWithFiles } from "../../config/testkit.ts";
import { noLogger } from "../../platform/index.ts";
import { readKeyring } from "./keyring-file.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

async function read(encrypt: string, files: Readonly<Record<string, string>> = {}) {
  const platform = await platformWithFiles(files);
  const { config } = await loadConfig({
    platform,
    argv: ["-data-dir=/data", `-encrypt=${encrypt}`],
  });
  return readKeyring(platform.disk, noLogger, config, "lan");
}

test.each(["\n", "\r\n"])("ignores %j after the key", async (end) => {
  const { keyring } = await read(KEY + end);
  expect(Buffer.from(keyring?.keys[0]?.bytes ?? []).toString("base64")).toBe(KEY);
});

test("a line break without a key doesn't turn off encryption", async () => {
  await expect(read("\n")).rejects.toThrow("key size must be 16, 24 or 32 bytes");
});

// Consul writes the key to the file as it was configured.
test.each([
  [`${KEY}\n`, `${KEY}\n`],
  [`${KEY}\n`, KEY],
  [KEY, `${KEY}\n`],
])("finds %j in a keyring file with %j", async (encrypt, stored) => {
  const keys = await read(encrypt, { "/data/serf/local.keyring": JSON.stringify([stored]) });
  expect(keys.keyAdvice).toBeUndefined();
});
