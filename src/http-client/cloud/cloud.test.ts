import { expect, test } from "vitest";
import { readPages } from "./cloud.ts";

const pagesUntil = (last: number, afterLast: string) => (page: string) => {
  const number = Number(page);
  return Promise.resolve({ items: [number], next: number < last ? `${number + 1}` : afterLast });
};

test("reads a list with 500 pages", async () => {
  expect(await readPages(pagesUntil(499, ""))).toEqual([...Array(500).keys()]);
});

test("refuses a list whose pages repeat", async () => {
  await expect(readPages(pagesUntil(3, "2"))).rejects.toThrow(
    "the list returned the same page twice",
  );
});
