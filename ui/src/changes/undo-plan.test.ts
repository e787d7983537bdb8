import type { UndoPlan } from "@rollcall/client";
import { expect, test } from "vitest";
import { planUndo } from "./undo-plan.ts";

const planOf = (requests: number[], names: string[]) =>
  ({
    index: requests.at(-1),
    requests,
    steps: names.map((name) => ({ name })),
  }) as unknown as UndoPlan;

const last = planOf([9], ["app/c", "other/d"]);
const series = planOf([7, 8, 9], ["app/a", "app/b", "app/c"]);

test.each([
  ["all transactions of a prune", "app/", last, series, "tree"],
  ["all transactions of a prune in the root folder", "", last, series, "tree"],
  ["one request outside a folder's page", undefined, last, series, "single"],
  ["the whole request if it stands alone", "app/", last, planOf([9], ["app/c"]), "single"],
  ["no other deletion", "app/", last, planOf([11, 12], ["app/e"]), "single"],
  ["nothing if the request is undone", "app/", planOf([9], []), series, "single"],
] as const)("an undo reverts %s", async (_, folder, single, tree, expected) => {
  const planner = { planUndo: async () => single, planTreeRestore: async () => tree };
  expect(await planUndo(planner, 9, folder)).toBe({ single, tree }[expected]);
});
