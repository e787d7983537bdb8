/**
 * Tests of the contracts in `platform.ts`. Every platform must pass them: the real one and the
 * simulated one do.
 */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { clockConformance } from "./conformance/clock.ts";
import { diskConformance } from "./conformance/disk.ts";
import { networkConformance } from "./conformance/network.ts";
import { processesConformance } from "./conformance/processes.ts";
import type { Subject } from "./conformance/subject.ts";

export type { Programs, Subject } from "./conformance/subject.ts";

export function platformConformance(name: string, make: () => Promise<Subject>): void {
  describe(`${name} platform`, () => {
    let subject: Subject;
    beforeEach(async () => {
      subject = await make();
    });
    afterEach(() => subject[Symbol.asyncDispose]());

    clockConformance(() => subject);
    randomConformance(() => subject);
    networkConformance(() => subject);
    diskConformance(() => subject);
    processesConformance(() => subject);

    test("host: measures the root file system", async () => {
      const { totalBytes, usedBytes, freeBytes } = await subject.platform.host.rootFileSystem();
      expect(totalBytes).toBeGreaterThan(0);
      expect(usedBytes + freeBytes).toBeLessThanOrEqual(totalBytes);
    });

    test("host: uses Go's names", () => {
      const { host } = subject.platform;
      expect(host.hostname).not.toBe("");
      expect(host.os).toMatch(/^(linux|darwin|windows|freebsd)$/);
      expect(host.arch).toMatch(/^(amd64|arm64|386|arm)$/);
      const usage = host.usage();
      expect(usage.memoryTotalBytes).toBeGreaterThanOrEqual(usage.memoryFreeBytes);
      expect(usage.residentBytes).toBeGreaterThan(0);
      expect(usage.cpus.length).toBeGreaterThan(0);
      expect(host.cpuCount).toBeGreaterThan(0);
      expect(host.memoryLimitBytes).toBeGreaterThan(usage.heapUsedBytes);
      host.collectGarbage();
      expect(host.heapBytes()).toBeGreaterThan(0);
      expect(host.heapBytes()).toBeLessThan(host.memoryLimitBytes);
      expect(host.env("ROLLCALL_NO_SUCH_VARIABLE")).toBeUndefined();
      expect(Math.abs(host.zoneOffsetMinutes(1_767_225_600_000))).toBeLessThanOrEqual(14 * 60);
    });
  });
}

function randomConformance(subject: () => Subject): void {
  describe("random", () => {
    test("floats are uniform in [0, 1)", () => {
      const { random } = subject().platform;
      const drawn = Array.from({ length: 4000 }, () => random.float());
      expect(drawn.every((value) => value >= 0 && value < 1)).toBe(true);
      for (let tenth = 0; tenth < 10; tenth += 1) {
        const inside = drawn.filter((value) => Math.floor(value * 10) === tenth).length;
        expect(inside).toBeGreaterThan(250);
        expect(inside).toBeLessThan(550);
      }
    });

    test("returns the requested number of random bytes", () => {
      const { random } = subject().platform;
      for (const count of [0, 1, 3, 4, 16, 1001]) expect(random.bytes(count)).toHaveLength(count);
      const drawn = new Set(
        Array.from({ length: 100 }, () => Buffer.from(random.bytes(16)).toString("hex")),
      );
      expect(drawn.size).toBe(100);
    });

    test("forks differ from each other and from their parent, even under one label", () => {
      const { random } = subject().platform;
      const streams = [random, random.fork("a"), random.fork("a"), random.fork("b")];
      const first = streams.map((stream) => Buffer.from(stream.bytes(16)).toString("hex"));
      expect(new Set(first).size).toBe(streams.length);
    });
  });
}
