/** The menu of an instance: maintenance mode and deregistration. */
import { Ellipsis } from "lucide-static";
import { useState } from "preact/hooks";
import { deregister } from "./agent-changes.ts";
import { client } from "../api/connection.ts";
import { useAllowed } from "../api/permission.ts";
import { hasAgent, hasLiveAgent, type Instance } from "../../../src/status/index.ts";
import { AgentForm, Maintenance } from "./agent-form.tsx";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { sayChanged } from "../components/messages.tsx";
import { shellWord } from "../components/command-line.ts";
import { Icon } from "../components/icon.tsx";

export function InstanceActions({ instance }: { readonly instance: Instance }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button
        type="button"
        class="plain small square"
        aria-label={`Actions for ${instance.id}`}
        onClick={() => setOpen(true)}
      >
        <Icon of={Ellipsis} />
      </button>
      {isOpen && <ActionsDialog instance={instance} close={() => setOpen(false)} />}
    </>
  );
}

interface ActionsProps {
  readonly instance: Instance;
  readonly close: () => void;
}

function ActionsDialog({ instance, close }: ActionsProps) {
  const { id, node, address, record } = instance;
  const service = record.Service.Service;
  const mayWrite = useAllowed("service", service, "write");
  return (
    <Dialog title={`Actions for ${id}`} onClose={close}>
      <DialogHeading text={id} close={close} />
      <p class="detail">
        {address} on node {node}
      </p>
      {!mayWrite && hasLiveAgent(instance) && (
        <p class="finding">Your token needs service:write on {service}.</p>
      )}
      {hasLiveAgent(instance) && (
        <Maintenance
          target={{ node, serviceId: id }}
          need={["service", service]}
          checks={record.Checks ?? []}
          close={close}
        />
      )}
      <Deregistration instance={instance} close={close} />
    </Dialog>
  );
}

/**
 * Shows the form that deregisters an instance. That happens at its agent, or in the catalog if the
 * node has failed or has no agent.
 */
function Deregistration({ instance, close }: ActionsProps) {
  const { id, node, record } = instance;
  const { catalog } = client.value;
  const isExternal = !hasAgent(instance);
  // The catalog also lets a token that can write the node remove its services.
  const isByNode = useAllowed("node", node, "write") && !hasLiveAgent(instance);
  const run = async (): Promise<void> => {
    if (hasLiveAgent(instance)) await deregister({ node, serviceId: id });
    else await catalog.deregister({ Node: node, ServiceID: id });
    const { Node, Service, Checks } = record;
    const restore = (): Promise<void> =>
      catalog.register({
        Node: node,
        Address: Node.Address,
        SkipNodeUpdate: true,
        Service: Service as object,
        Checks: (Checks ?? []).filter(({ ServiceID }) => ServiceID === id) as object[],
      });
    sayChanged(`Deregistered ${id} on ${node}`, isExternal ? restore : undefined);
    close();
  };
  return (
    <AgentForm
      node={node}
      need={isByNode ? ["node", node] : ["service", record.Service.Service]}
      title="Deregister"
      button={`Deregister ${id}`}
      style="danger"
      command={`rollcall services deregister -id=${shellWord(id)}`}
      run={run}
    >
      <p>
        Removes {id} at {instance.address} on {node} from the catalog.
        {!isExternal && " To bring it back, its owner must register it again."}
      </p>
    </AgentForm>
  );
}
