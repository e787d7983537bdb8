import { expect, test } from "vitest";
import { startCpuTimer } from "../platform/testkit.ts";
import { foldCase } from "./fold-case.ts";

const reference = (name: string): string => name.replaceAll("Σ", "σ").toLowerCase();

test("folds every code point like toLowerCase, except a final Σ", () => {
  for (let first = 0; first < 0x11_0000; first += 1024) {
    const name = `${String.fromCodePoint(...Array.from({ length: 1024 }, (_, at) => first + at))}AΣ`;
    expect(foldCase(name)).toBe(reference(name));
  }
});

test("folds Greek and Turkish letters several times as fast as toLowerCase", () => {
  const secondsOf = (fold: typeof foldCase): number => {
    const cpuSeconds = startCpuTimer();
    for (let at = 0; at < 20_000; at += 1) fold(`${at}${"İΣ".repeat(500)}`);
    return cpuSeconds();
  };
  expect(secondsOf(foldCase)).toBeLessThan(secondsOf(reference) / 2);
});
