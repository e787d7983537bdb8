/** The changes that a node's page offers. */
import type { NodeInfo, Session } from "@rollcall/client";
import { Wrench } from "lucide-static";
import { useState } from "preact/hooks";
import { agentSettings } from "../agent-settings.ts";
import { useAction } from "../api/action.ts";
import { done, refused } from "../api/result.ts";
import { asArguments, commandLine } from "../components/command-line.ts";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { Icon } from "../components/icon.tsx";
import { Command } from "../components/states.tsx";
import { queryValue, setQueryValue } from "../navigation/location.ts";
import { Maintenance } from "../services/agent-form.tsx";
import { reasonIn } from "../services/maintenance.ts";
import { kindOf, removeNode } from "./remove-node.ts";

type NodeProps = Readonly<{ dc: string; info: NodeInfo }>;

export function NodeActions({ dc, info }: NodeProps) {
  return (
    <>
      {kindOf(info) === "live" ? (
        <button type="button" onClick={() => setQueryValue("action", "maintenance")}>
          <Icon of={Wrench} />
          Maintenance…
        </button>
      ) : (
        <RemoveNode dc={dc} info={info} />
      )}
      {/* In the address, so that the search can open the dialog. */}
      {queryValue("action") === "maintenance" && <NodeMaintenance info={info} />}
    </>
  );
}

const closeDialog = (): void => setQueryValue("action", "");

function NodeMaintenance({ info }: Pick<NodeProps, "info">) {
  // The form acts on the node that the user has seen, and stays if its agent fails meanwhile.
  const [seen] = useState(info);
  const { Node: node, Checks } = seen;
  return (
    <Dialog title={`Maintenance for ${node}`} onClose={closeDialog}>
      <DialogHeading text={`Maintenance for ${node}`} close={closeDialog} />
      {kindOf(seen) === "live" ? (
        <Maintenance
          target={{ node, serviceId: "" }}
          need={["node", node]}
          from={reasonIn(Checks, "")}
          close={closeDialog}
        />
      ) : (
        <p>Maintenance mode needs a running agent, and {node} has none.</p>
      )}
    </Dialog>
  );
}

function RemoveNode({ dc, info }: NodeProps) {
  const { Node: node } = info;
  const isFailed = kindOf(info) === "failed";
  // An agent knows only its own datacenter's members, where another node can have the same name.
  const isOutOfReach = isFailed && dc !== agentSettings.datacenter;
  const action = useAction("remove-node", {
    target: node,
    job: `remove node ${node}`,
    needs: [isFailed ? ["operator", ""] : ["node", node]],
    run: (api) => removeNode(api, info),
  });
  return (
    <ConfirmButton
      action={action}
      verb="Remove"
      object={node}
      asksName={!isOutOfReach}
      isLoading={isOutOfReach}
    >
      <p>
        This deregisters the node with all its services and checks, and invalidates its sessions.{" "}
        {isFailed
          ? "If its agent is still running, the node rejoins automatically."
          : "You can't undo this."}
      </p>
      {isOutOfReach && (
        <>
          <p class="finding">
            Only an agent in {dc} can remove a failed node there. Open the UI on one, or run this on
            its machine:
          </p>
          <Command text={commandLine("force-leave", asArguments(node), {})} />
        </>
      )}
    </ConfirmButton>
  );
}

export function DestroySession({
  session,
  effect,
}: Readonly<{ session: Session; effect: string }>) {
  const { ID, Name, Node } = session;
  const object = `session ${Name || ID}`;
  const action = useAction("destroy-session", {
    target: ID,
    job: `destroy ${object}`,
    needs: [["session", Node]],
    async run(api) {
      if ((await api.session.info(ID)) === undefined) return refused("it has already ended");
      await api.session.destroy(ID);
      return done(`Destroyed ${object}`);
    },
  });
  return (
    <ConfirmButton action={action} verb="Destroy" object={object} isPlain>
      <p>This {effect}. The app that created it will need a new session.</p>
    </ConfirmButton>
  );
}
