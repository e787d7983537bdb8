/** The buttons of the Cluster page that act on the servers. */
import type { OperatorHealthReply } from "@rollcall/client";
import { Download } from "lucide-static";
import { useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { describeError } from "../api/errors.ts";
import { done, refused } from "../api/result.ts";
import { useAllowed } from "../api/permission.ts";
import { client } from "../api/connection.ts";
import { download, formatTimeMs, wallMs } from "../browser.ts";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { Icon } from "../components/icon.tsx";
import { say } from "../components/messages.tsx";

export function TransferLeadership({ health }: { readonly health: OperatorHealthReply }) {
  const healthy = (health.Servers ?? []).filter(({ Healthy, Voter }) => Healthy && Voter);
  const leader = healthy.find(({ Leader }) => Leader);
  const transfer = useAction("transfer-leadership", {
    target: "",
    job: `transfer leadership from ${leader?.Name}`,
    needs: [["operator", ""]],
    async run({ operator }) {
      // The page can be seconds behind, and a transfer could then undo the one that has happened.
      const current = (await operator.raftServers()).find(({ Leader }) => Leader);
      if (current?.ID !== leader?.ID) return refused("it is no longer the leader");
      await operator.transferLeader();
      return done(`Transferred leadership from ${leader?.Name}`);
    },
  });
  if (leader === undefined || healthy.length < 2) return null;
  return (
    <ConfirmButton
      action={transfer}
      verb="Transfer leadership"
      object={`from ${leader.Name}`}
      isPlain
    >
      <p>Another server becomes the leader. Writes pause during the transfer but don't fail.</p>
    </ConfirmButton>
  );
}

export function SaveSnapshot({ dc }: { readonly dc: string }) {
  const [isBusy, setBusy] = useState(false);
  // A snapshot contains all tokens.
  const obstacle = useAllowed("acl", "", "write") ? "" : "Your token needs acl:write.";
  const save = async (): Promise<void> => {
    setBusy(true);
    try {
      const archive = await new Response(await client.peek().snapshot.save()).blob();
      download(`${dc}-${formatTimeMs(wallMs()).slice(0, 16).replace(":", "")}.snap`, archive);
    } catch (error) {
      say(`Couldn't save a snapshot: ${describeError(error)}`, { isError: true });
    }
    setBusy(false);
  };
  return (
    <button
      type="button"
      disabled={isBusy || obstacle !== ""}
      title={obstacle}
      onClick={() => void save()}
    >
      <Icon of={Download} />
      Save snapshot
    </button>
  );
}
