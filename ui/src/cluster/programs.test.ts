import { expect, test } from "vitest";
import { migrationProgress, programOf } from "./programs.ts";

const agent = (Name: string, Tags: Record<string, string>, Status = 1) => ({ Name, Tags, Status });
const ROLLCALL = { build: "1.16.4:", rollcall: "0.2.0" };

test.each([
  [ROLLCALL, "Rollcall 0.2.0"],
  [{ build: "1.16.4+ent:abc" }, "Consul 1.16.4+ent"],
])("names the program with the tags %o", (tags, program) => {
  expect(programOf(agent("a", tags))).toBe(program);
});

test("counts the alive and failed agents that still run Consul", () => {
  const moved = [agent("s1", { ...ROLLCALL, role: "consul" }), agent("left", { role: "node" }, 3)];
  expect(migrationProgress(moved)).toEqual([]);
  const others = [agent("s2", { role: "consul" }, 4), agent("n1", { ...ROLLCALL, role: "node" })];
  expect(migrationProgress([...moved, ...others])).toEqual([
    { role: "servers", count: 2, remaining: ["s2"] },
    { role: "clients", count: 1, remaining: [] },
  ]);
});
