/** The menu of an instance: maintenance mode and deregistration. */
import { Ellipsis } from "lucide-static";
import { useState } from "preact/hooks";
import { hasAgent, hasLiveAgent, type Instance } from "../../../src/status/index.ts";
import { useAction } from "../api/action.ts";
import { useAllowed } from "../api/permission.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { Icon } from "../components/icon.tsx";
import { AgentForm, Maintenance } from "./agent-form.tsx";
import { deregister, hasWrapper } from "./deregister.ts";
import { nodeReasonOf, ownReasonOf } from "./maintenance.ts";

type InstanceProps = Readonly<{ instance: Instance }>;
type ActionsProps = InstanceProps & Readonly<{ close: () => void }>;

export function InstanceActions({ instance }: InstanceProps) {
  // The forms act on the instance that the user has seen, and stay if its agent fails meanwhile.
  const [seen, setSeen] = useState<Instance>();
  return (
    <>
      <button
        type="button"
        class="plain small square"
        aria-label={`Actions for ${instance.id}`}
        onClick={() => setSeen(instance)}
      >
        <Icon of={Ellipsis} />
      </button>
      {seen && <ActionsDialog instance={seen} close={() => setSeen(undefined)} />}
    </>
  );
}

function ActionsDialog({ instance, close }: ActionsProps) {
  const { id, node, address, record } = instance;
  const nodeReason = nodeReasonOf(instance);
  return (
    <Dialog title={`Actions for ${id}`} onClose={close}>
      <DialogHeading text={id} close={close} />
      <p class="detail">
        {address} on node {node}
      </p>
      {hasLiveAgent(instance) && nodeReason !== undefined && (
        <Maintenance
          target={{ node, serviceId: "" }}
          need={["node", node]}
          from={nodeReason}
          close={close}
          isSection
        />
      )}
      {hasLiveAgent(instance) && (
        <Maintenance
          target={{ node, serviceId: id }}
          need={["service", record.Service.Service]}
          from={ownReasonOf(instance)}
          close={close}
          isSection
        />
      )}
      {hasWrapper(instance) ? (
        <section class="agent-form">
          <h3>Deregister</h3>
          <p>
            {id} runs under <code>rollcall run</code>, which would register it again. Use
            maintenance to stop its traffic, or stop <code>rollcall run</code> on {node} to remove
            it.
          </p>
        </section>
      ) : (
        <Deregistration instance={instance} close={close} />
      )}
    </Dialog>
  );
}

function Deregistration({ instance, close }: ActionsProps) {
  const { key, id, node, address, record } = instance;
  // The catalog also lets a token that can write the node remove its services.
  const isByNode = useAllowed("node", node, "write") && !hasLiveAgent(instance);
  const action = useAction("deregister-instance", {
    target: key,
    job: `deregister ${id}`,
    needs: [isByNode ? ["node", node] : ["service", record.Service.Service]],
    run: (api) => deregister(api, instance),
    onDone: close,
  });
  return (
    <AgentForm
      action={action}
      title="Deregister"
      button={`Deregister ${id}`}
      busyText={hasLiveAgent(instance) ? `Waiting for the agent on ${node}` : "Deregistering"}
      style="danger"
    >
      <p>
        Removes {id} at {address} on {node} from the catalog.
        {hasAgent(instance) &&
          " It comes back if its app or a config file registers it again. To keep it out of lookups, use maintenance."}
      </p>
    </AgentForm>
  );
}
