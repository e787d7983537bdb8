import { expect, onTestFinished, test, vi } from "vitest";
import { createFactReader, READING_MAX_MS } from "./fact-reader.ts";

test("rarely repeats the request for a remote catalog that the link is too slow for", async () => {
  onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());
  onTestFinished(() => void vi.restoreAllMocks());
  vi.useFakeTimers();
  const limit = vi.spyOn(AbortSignal, "timeout");
  const paths: string[] = [];
  vi.stubGlobal("fetch", (url: string) => {
    paths.push(url.replace(/\?.*/, ""));
    if (url.includes("/summary")) return Promise.reject(new Error("aborted"));
    return Promise.resolve(new Response(url.includes("/leader") ? '"10.0.0.1:8300"' : "[]"));
  });
  // Each request that fails counts as one whose time is over.
  limit.mockReturnValue(AbortSignal.abort());

  const { signal } = new AbortController();
  const reader = createFactReader({ datacenter: "dc2", isUrgent: false, signal });
  for (let elapsedMs = 0; elapsedMs < 240_000; elapsedMs += 10_000) {
    const { catalog } = await reader.read({ timeoutMs: READING_MAX_MS }).complete;
    expect(catalog.error).toBe("No response within 10 s");
    await vi.advanceTimersByTimeAsync(10_000);
  }

  const countOf = (path: string): number => paths.filter((one) => one === path).length;
  expect(countOf("/v1/status/leader")).toBe(24);
  expect(countOf("/v1/internal/ui/summary")).toBe(2);
});
