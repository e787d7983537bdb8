/**
 * The results that Consul 1.16.4 has in the tests of one file. The file runs its tests in one
 * `describe` block for each program, and both must match the recording, so Rollcall's block needs
 * no Consul. To record again, run the whole file with `CONSUL_1_16` and `RECORD=1`.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { expect } from "vitest";
import type { Implementation } from "./agent-process.ts";

const IS_RECORDING = process.env["RECORD"] === "1";

/** Consul is first, so that Rollcall is compared with a new recording. */
export const RECORDED_PROGRAMS = ["consul-1.16", "rollcall"] as const;

export class RecordedResults {
  readonly #file: URL;
  readonly #results: Record<string, unknown>;
  /** The number of results so far, by the full name of their test. */
  readonly #counts = new Map<string, number>();

  /** @param name of a file in test/interop/testdata/ */
  constructor(name: string) {
    this.#file = new URL(`../testdata/${name}`, import.meta.url);
    this.#results = IS_RECORDING
      ? {}
      : (JSON.parse(readFileSync(this.#file, "utf8")) as Record<string, unknown>);
  }

  /** Expects that the next result of the running test, which must be JSON, is the recorded one. */
  expectNext(implementation: Implementation, result: unknown): void {
    const { currentTestName = "" } = expect.getState();
    const count = (this.#counts.get(currentTestName) ?? 0) + 1;
    this.#counts.set(currentTestName, count);
    const key = `${currentTestName.split(" > ").slice(1).join(" > ")} #${count}`;

    if (IS_RECORDING && implementation !== "rollcall") {
      this.#results[key] = result;
      const lines = Object.entries(this.#results).map((entry) =>
        entry.map((part) => JSON.stringify(part)).join(": "),
      );
      writeFileSync(this.#file, `{\n${lines.join(",\n")}\n}\n`);
    }
    expect(result, key).toEqual(this.#results[key]);
  }
}
