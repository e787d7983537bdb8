import { expect, test } from "vitest";
import { createLocalAgent } from "./create-local-agent.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { LocalState } from "../local/local-state.ts";

test.each(["service", "events"] as const)(
  "blocking queries of the agent that end together respond in portions: %s",
  async (kind) => {
    const platform = simPlatform({ seed: 1 });
    const { clock } = platform;
    const userEvents = { waitForChange: () => Promise.resolve() };
    const agent = createLocalAgent(
      { platform } as never,
      {} as never,
      { state: new LocalState(clock) } as never,
      { membership: { userEvents }, changes: {} } as never,
    );
    const { signal } = new AbortController();
    let responseCount = 0;
    const responses = Array.from({ length: 9 }, async () => {
      if (kind === "service") await agent.waitForServiceChange("web", "old", 1000, signal);
      else await agent.waitForEventChange([], 1000, signal);
      responseCount += 1;
      platform.scheduler.spend(100);
    });
    await clock.settle();
    expect(responseCount).toBe(1);
    await clock.until(Promise.all(responses));
    expect(responseCount).toBe(9);
  },
);
