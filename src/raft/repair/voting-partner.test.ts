import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { follower } from "../core/scripted-testkit.ts";
import { openVotingPartner } from "./voting-partner.ts";

test.each([
  { log: "has lost its end", lost: { index: 9, term: 2 }, partner: "b" },
  { log: "is complete", lost: { index: 0, term: 0 }, partner: undefined },
])(
  "with three voters in a log that $log, the stored partner is $partner",
  async ({ lost, partner }) => {
    const { disk } = simPlatform({ seed: 1 });
    await disk.makeDirectory("/raft");
    const open = () => openVotingPartner({ id: "a", disk, directory: "/raft", logger: noLogger });
    const file = await open();
    await file.review(follower({ voters: ["a", "b"], snapshotIndex: 3 }).core.state);
    await file.idle;
    expect((await open()).partner).toEqual({ id: "b", has: { index: 3, term: 2 } });

    await file.review(follower({ lost }).core.state);
    expect((await open()).partner?.id).toBe(partner);
  },
);
