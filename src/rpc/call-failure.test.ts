import { expect, test } from "vitest";
import type { RollcallError } from "../errors/index.ts";
import { errorOfText, isLeadershipLost, isOutage, isUnknownMethod } from "./call-failure.ts";

test.each([
  ["No cluster leader", isOutage],
  ["node is not the leader", isOutage],
  ["leadership lost while committing log", isLeadershipLost],
  ["rpc: can't find method A.B", isUnknownMethod],
  ["ACL support disabled", ({ code }: RollcallError) => code === "feature/disabled"],
])("an ID in an error text does not count as its cause: %s", (text, isDetected) => {
  for (const prefix of ["", "rpc error making call: ", "Failed to apply token write request: "]) {
    expect(isDetected(errorOfText(`${prefix}${text}`))).toBe(true);
    expect(isDetected(errorOfText(`${prefix}Unknown service '${text}'`))).toBe(false);
  }
});
