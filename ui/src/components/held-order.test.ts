import { expect, test } from "vitest";
import { inOrder } from "./held-order.ts";

test("keeps the places of known items with their new data, and appends new ones", () => {
  const sorted = [{ id: "new" }, { id: "b", status: "critical" }, { id: "a" }];
  const held = inOrder(sorted, ({ id }) => id, ["a", "removed", "b"]);
  expect(held).toEqual([{ id: "a" }, { id: "b", status: "critical" }, { id: "new" }]);
});
