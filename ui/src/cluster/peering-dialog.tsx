/**
 * The two halves of a new peering: one cluster generates a token, and the other one establishes the
 * peering with it.
 */
import type { Client, Peering } from "@rollcall/client";
import { useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { datacenter, writeObstacle } from "../api/connection.ts";
import { useDraft } from "../api/draft.ts";
import { done } from "../api/result.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { copy } from "../components/messages.tsx";

const STEPS = { generate: "Generate a token", establish: "Establish with a token" } as const;

interface PeeringButtonProps {
  readonly step: keyof typeof STEPS;
  /** The peering whose secret is replaced. */
  readonly existing?: Peering;
}

interface Generated {
  readonly name: string;
  readonly token: string;
}

export function PeeringButton(props: PeeringButtonProps) {
  const [isOpen, setOpen] = useState(false);
  // The token is shown also if the user has closed the form before the response.
  const [generated, setGenerated] = useState<Generated>();
  return (
    <>
      <button
        type="button"
        disabled={writeObstacle.value !== ""}
        title={writeObstacle.value}
        onClick={() => setOpen(true)}
      >
        {STEPS[props.step]}…
      </button>
      {generated !== undefined ? (
        <GeneratedToken {...generated} close={() => setGenerated(undefined)} />
      ) : (
        isOpen && <PeeringDialog {...props} close={() => setOpen(false)} show={setGenerated} />
      )}
    </>
  );
}

/**
 * Returns the metadata that a write must repeat. The API would replace the secret and the metadata
 * of any peering with this name.
 *
 * @throws {Error} unless the name belongs to `existing`, or for a new peering to none
 */
async function readMetadata({ peering }: Client, name: string, existing: Peering | undefined) {
  const current = await peering.get(name);
  if (current?.ID === existing?.ID) return current?.Meta ?? {};
  throw new Error(
    existing
      ? "the peering no longer exists"
      : `a peering named ${name} already exists. To replace its token, open its page`,
  );
}

interface PeeringDialogProps extends PeeringButtonProps {
  readonly close: () => void;
  readonly show: (generated: Generated) => void;
}

function PeeringDialog({ step, existing, close, show }: PeeringDialogProps) {
  const target = existing?.Name ?? "";
  // The text is the token of the peer, or the addresses for it.
  const draft = useDraft(`peering/${step}/${target}`, { name: target, text: "" });
  const [PeerName, text] = [draft.value.name.trim(), draft.value.text.trim()];

  const generate = useAction("generate-peering-token", {
    target,
    job: `generate a peering token for ${PeerName}`,
    draft,
    async run(api) {
      const Meta = await readMetadata(api, PeerName, existing);
      const ServerExternalAddresses = text.match(/[^\s,]+/g) ?? [];
      const token = await api.peering.generateToken({ PeerName, Meta, ServerExternalAddresses });
      show({ name: PeerName, token });
      return done(`Generated a peering token for ${PeerName}`);
    },
    onDone: close,
  });
  const establish = useAction("establish-peering", {
    target,
    job: `establish the peering with ${PeerName}`,
    draft,
    async run(api) {
      const Meta = await readMetadata(api, PeerName, existing);
      await api.peering.establish({ PeerName, Meta, PeeringToken: text });
      return done(`Established the peering with ${PeerName}`);
    },
    onDone: close,
  });
  const cancel = (): void => {
    draft.discard();
    close();
  };

  const isGenerating = step === "generate";
  const action = isGenerating ? generate : establish;
  return (
    <Dialog title={STEPS[step]} onClose={close}>
      <DialogHeading text={STEPS[step]} close={close} />
      <form autocomplete="off" spellcheck={false} onSubmit={action.submit}>
        <p>
          {isGenerating
            ? "The other cluster uses the token to dial this cluster's servers."
            : "This cluster dials the servers in the cluster that generated the token."}
        </p>
        <label>
          Name of the other cluster
          <input required autofocus readOnly={existing !== undefined} {...draft.bind("name")} />
        </label>
        <label>
          {isGenerating ? "Addresses to dial (only behind a load balancer or NAT)" : "Token"}
          <input
            {...(isGenerating
              ? { placeholder: "host:8503" }
              : ({ type: "password", required: true } as const))}
            autocomplete="off"
            {...draft.bind("text")}
          />
        </label>
        <ActionProblem action={action} />
        <p class="actions">
          <ActionButton action={action} type="submit" class="primary">
            {isGenerating ? "Generate" : "Establish"}
          </ActionButton>
          <button type="button" onClick={cancel}>
            Cancel
          </button>
        </p>
      </form>
    </Dialog>
  );
}

function GeneratedToken({ name, token, close }: Generated & { readonly close: () => void }) {
  const [isShown, setShown] = useState(false);
  return (
    <Dialog title="Peering token" onClose={close}>
      <DialogHeading text={`Peering token for ${name}`} close={close} />
      <p>This single-use token contains a secret and won't be shown again.</p>
      {isShown && (
        <code class="peering-token" tabIndex={0}>
          {token}
        </code>
      )}
      <p class="detail">
        In the other cluster, select “{STEPS.establish}”, or run{" "}
        <code>rollcall peering establish -name={datacenter.value} -peering-token=…</code>
      </p>
      <p class="actions">
        <button type="button" class="primary" onClick={() => void copy(token, "Token")}>
          Copy token
        </button>
        <button type="button" onClick={() => setShown(!isShown)}>
          {isShown ? "Hide" : "Show"}
        </button>
      </p>
    </Dialog>
  );
}
