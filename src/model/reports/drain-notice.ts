/**
 * The notice that an instance is about to stop. It travels by gossip, so it reaches local ports
 * while the catalog can't be updated (docs/reference/run.md#restarts-during-an-outage).
 */
import { int, struct, text, type Static } from "../schema/schema.ts";

/** How long a notice applies after an agent has received it. */
export const DRAIN_NOTICE_MS = 10_000;

export const DrainNotice = struct("DrainNotice", {
  Node: text({ description: "The name of the instance's node." }),
  ServiceID: text({ description: "The ID of the instance." }),
  ServiceName: text({ description: "The name of the instance's service." }),
  RemainingMs: int({
    description: "The time for which the notice still applies, in milliseconds.",
  }),
});
export type DrainNotice = Static<typeof DrainNotice>;
