import * as fc from "fast-check";
import { expect, test } from "vitest";
import { arrange } from "./layout.ts";

const NAMES = ["", "constructor", "a", "b", "c", "d", "e", "f"];
const HEIGHT = 36;

test("connects the right cards, and keeps cards and lines off other cards, also in cycles", () => {
  const name = fc.constantFrom(...NAMES);
  const call = fc.record({ from: name, to: name }).filter(({ from, to }) => from !== to);
  const property = fc.property(fc.array(call, { maxLength: 12 }), name, (calls, failing) => {
    const links = [...calls, { from: failing, to: "remote" }];
    const ids = [...new Set(links.flatMap(({ from, to }) => [from, to]))];
    const cards = ids.map((id) => ({ id, height: HEIGHT, isRemote: id === "remote" }));
    const { places, routes, columnCount } = arrange({ cards, links, gap: 16 });
    const near = (column: number, y: number, distance: number) =>
      [...places.values()].filter((one) => one.column === column && Math.abs(one.y - y) < distance);

    expect(near(columnCount - 1, 0, Infinity)).toEqual([places.get("remote")]);
    expect(routes.map((route) => [route[0], route.at(-1)])).toEqual(
      links.map(({ from, to }) => [places.get(from), places.get(to)]),
    );
    for (const { column, y } of places.values()) expect(near(column, y, HEIGHT)).toHaveLength(1);
    for (const { column, y } of routes.flatMap((route) => route.slice(1, -1))) {
      expect(near(column, y, HEIGHT / 2)).toEqual([]);
    }
  });
  fc.assert(property);
});
