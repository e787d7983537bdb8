import { expect, test } from "vitest";
import { RaftError } from "../../raft/index.ts";
import { errorOfRefusal } from "./raft-consensus.ts";

test.each(["notLeader", "transferring"] as const)(
  "a command refused with %s was never proposed and can be retried",
  (reason) => {
    const error = errorOfRefusal(new RaftError(reason));
    expect(error).toMatchObject({ code: "raft/no-leader", message: "No cluster leader" });
  },
);

test.each(["leadershipLost", "restored", "shutdown", "busy"] as const)(
  "a command refused with %s is not retried",
  (reason) => {
    const refusal = new RaftError(reason);
    expect(errorOfRefusal(refusal)).toMatchObject({
      code: "request/refused",
      message: refusal.message,
    });
  },
);
