import { expect, test } from "vitest";
import { startCpuTimer } from "../platform/testkit.ts";
import { classifyError, UNKNOWN_EFFECT } from "./classify-error.ts";
import { ERROR_TEXTS, MISLEADING_NAMES } from "./testkit.ts";

const FORWARDED = "rpc error making call: ";
const PREFIXES = ["", FORWARDED.repeat(2), `${FORWARDED}raft apply failed: `, "failed to list: "];
const HINT = ". The anonymous token is used implicitly when a request does not specify a token.";

test.each(Object.entries(ERROR_TEXTS))("recognizes %s after any prefix", (reason, texts) => {
  const prefixes = reason === "connection-lost" ? ["", FORWARDED] : PREFIXES;
  for (const text of texts.flatMap((cause) => prefixes.map((prefix) => `${prefix}${cause}\n`))) {
    expect([text, classifyError(text).reason]).toEqual([text, reason]);
  }
});

test.each([
  (name: string) => `Permission denied: anonymous token lacks permission 'key:read' on "${name}"`,
  (name: string) => `Unknown service ID '${name}' for check ID '${name}'`,
  (name: string) => `Invalid check "${name}"`,
  (name: string) => `Service not found: ${name}`,
  (name: string) => `unknown service ID: ${name}`,
  (name: string) => `Invalid Service Meta for node ${name} and serviceID web: Key is too long`,
  (name: string) => `Service ${name} cannot be added multiple times (listener on port 80)`,
  (name: string) => `failed to lock key "${name}", lock is already held`,
])("a name does not change the meaning of an error (%#)", (errorAbout) => {
  const meaningOf = (name: string) => {
    const { missingPermission, ...meaning } = classifyError(FORWARDED + errorAbout(name));
    return { ...meaning, access: missingPermission?.access };
  };
  for (const name of MISLEADING_NAMES) {
    expect([name, meaningOf(name)]).toEqual([name, meaningOf("web")]);
  }
});

test.each([
  ["leadership lost while committing log", true],
  [`${FORWARDED}raft apply failed: snapshot restored while committing log`, true],
  ["server stopped while committing log", true],
  ["failed to write while committing log: no space left on device", true],
  [`${FORWARDED}EOF${UNKNOWN_EFFECT}\n`, true],
  [`${FORWARDED}EOF`, false],
  ["failed to write to the log: no space left on device", false],
])("after '%s', the write may have taken effect: %s", (text, expected) => {
  expect(classifyError(text).mayHaveTakenEffect).toBe(expected);
});

test.each([
  [`anonymous token lacks permission 'key:read' on "a"${HINT}`, [undefined, "key:read", '"a"']],
  [`anonymous token lacks permission 'acl:read'${HINT}`, [undefined, "acl:read", undefined]],
  [`token with AccessorID '1' lacks permission 'key:write' on "a"`, ["1", "key:write", '"a"']],
])("reads the missing permission from: %s", (denial, [accessor, access, target]) => {
  const { missingPermission } = classifyError(`${FORWARDED}Permission denied: ${denial}`);
  expect(missingPermission).toEqual({ accessor, access, target });
});

test("takes linear time for a long number in a refused bootstrap", () => {
  const cpuSeconds = startCpuTimer();
  const { resetIndex } = classifyError(`ACL bootstrap no longer allowed ${"1".repeat(50_000)}`);
  expect(resetIndex).toBeUndefined();
  expect(cpuSeconds()).toBeLessThan(0.5);
});
