import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { testMemory } from "../../limits/testkit.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { Condition } from "../../raft/index.ts";
import { ServerPermissions } from "./server-permissions.ts";

function resolveAnonymous(kind: Condition["kind"]): unknown {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const consensus = { leader: undefined, condition: { kind, reason: "", hasState: false } };
  const parts = { clock, scheduler, consensus, logger: noLogger, memory: testMemory(), tokens: {} };
  return new ServerPermissions({ ...parts, config: () => testConfig } as never).resolve("");
}

test("without a state and a leader, only a server that is not damaged applies the default policy", () => {
  expect(resolveAnonymous("behind")).toHaveProperty("authorizer");
  expect(() => resolveAnonymous("damaged")).toThrow("No cluster leader");
});
