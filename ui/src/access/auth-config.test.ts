import { expect, test } from "vitest";
import { formatConfig, parseConfig } from "./auth-config.ts";

test("keeps a hidden secret, and refuses one that was copied from another method", () => {
  const stored = { OIDCClientID: "ui", OIDCClientSecret: "hunter2" };
  const text = formatConfig(stored);

  expect(text).not.toContain("hunter2");
  expect(parseConfig(text, stored)).toEqual(stored);
  expect(() => parseConfig(text, {})).toThrow("replace <hidden> with the real OIDCClientSecret");
});
