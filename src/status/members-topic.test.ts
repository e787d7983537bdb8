import { expect, test } from "vitest";
import type { Facts } from "./facts.ts";
import { judgeMembers } from "./members-topic.ts";

const [ALIVE, LEFT] = [1, 3];
const agent = (Name: string, build: string, role = "node", Status = ALIVE) => ({
  Name,
  Status,
  Tags: { role, build },
});
const judge = (...value: object[]) =>
  judgeMembers({ members: { value }, catalog: { value: {} }, health: {} } as unknown as Facts);

test("names the client agents that are older than Consul 1.16, without a warning", () => {
  const old = [agent("c", "1.15.10+ent:abc"), agent("a", "1.8.7:"), agent("b", "0.9.4:")];
  expect(judge(...old, agent("d", "1.16.0:"))).toMatchObject({
    Summary: "4 alive, 0 failed, 3 older than Consul 1.16 (a, b, c)",
    Problems: [],
  });
});

test.for([
  agent("current", "1.16.4:"),
  agent("later", "1.22.1:"),
  agent("next-major", "2.0.0:"),
  agent("unknown", ""),
  agent("server", "1.15.2:", "consul"),
  agent("left", "1.15.2:", "node", LEFT),
])("doesn't name the agent $Name as an old client", (member) => {
  expect(judge(member).Summary).toMatch(/^\d alive, 0 failed$/);
});
