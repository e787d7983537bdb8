import { expect, onTestFinished, test, vi } from "vitest";

test("shows a change within two seconds, also directly after another one", async () => {
  onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());
  // The module reads the address of the page when it loads.
  const location = new URL("http://agent/ui/");
  vi.stubGlobal("location", location);
  vi.stubGlobal("document", { baseURI: location.href, querySelector: () => null });
  const { LiveQuery } = await import("./live-query.ts");
  vi.useFakeTimers();
  let index = 1;
  let onChange = (): void => {};
  const query = new LiveQuery(async (options) => {
    if (options.index === String(index)) await new Promise<void>((resolve) => (onChange = resolve));
    return { value: index, index: String(index), text: "x".repeat(100_000), isPartial: false };
  });
  onTestFinished(query.start());
  // The first change arrives in the pause after a response, the second one during a blocking query.
  for (const quietMs of [0, 60_000]) {
    await vi.advanceTimersByTimeAsync(quietMs);
    index += 1;
    onChange();
    await vi.advanceTimersByTimeAsync(2000);
    expect(query.state.value.value).toBe(index);
  }
});
