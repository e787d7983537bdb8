/**
 * The two halves of a new peering: one cluster generates a token, and the other one establishes the
 * peering with it.
 */
import { useState } from "preact/hooks";
import { client, datacenter, writeObstacle } from "../api/connection.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { copy, sayChanged } from "../components/messages.tsx";

const STEPS = { generate: "Generate a token", establish: "Establish with a token" } as const;

interface PeeringButtonProps {
  readonly step: keyof typeof STEPS;
  /** The peering whose secret is replaced. */
  readonly existing?: Readonly<{ Name: string; Meta?: Readonly<Record<string, string>> | null }>;
  /** Called when the dialog closes after a write. */
  readonly onChanged: () => void;
}

export function PeeringButton(props: PeeringButtonProps) {
  const [isOpen, setOpen] = useState(false);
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
      {isOpen && <PeeringDialog {...props} hide={() => setOpen(false)} />}
    </>
  );
}

function PeeringDialog({
  step,
  existing,
  onChanged,
  hide,
}: PeeringButtonProps & { readonly hide: () => void }) {
  const [PeerName, setName] = useState(existing?.Name ?? "");
  /** The token of the peer, or the addresses for it. */
  const [text, setText] = useState("");
  const [token, setToken] = useState("");
  const [error, setError] = useState("");
  const [isBusy, setBusy] = useState(false);

  const close = (): void => {
    hide();
    if (token !== "") onChanged();
  };
  const submit = async (): Promise<void> => {
    const { peering } = client.peek();
    const common = { PeerName, Meta: existing?.Meta ?? {} };
    setBusy(true);
    try {
      if (step === "generate") {
        const ServerExternalAddresses = text.split(/[\s,]+/).filter((each) => each !== "");
        setToken(await peering.generateToken({ ...common, ServerExternalAddresses }));
      } else {
        await peering.establish({ ...common, PeeringToken: text.trim() });
        sayChanged(`Established the peering with ${PeerName}`);
        hide();
        onChanged();
      }
    } catch (failure) {
      setError((failure as Error).message);
    }
    setBusy(false);
  };

  const isGenerating = step === "generate";
  return (
    <Dialog title={STEPS[step]} onClose={close}>
      <DialogHeading
        text={token === "" ? STEPS[step] : `Peering token for ${PeerName}`}
        close={close}
      />
      {token !== "" ? (
        <GeneratedToken token={token} />
      ) : (
        <form
          onSubmit={(event) => {
            event.preventDefault();
            void submit();
          }}
        >
          <p>
            {isGenerating
              ? "The other cluster uses the token to dial this cluster's servers."
              : "This cluster dials the servers in the cluster that generated the token."}
          </p>
          <label>
            Name of the other cluster
            <input
              required
              autofocus
              autocomplete="off"
              spellcheck={false}
              readOnly={existing !== undefined}
              value={PeerName}
              onInput={(event) => setName(event.currentTarget.value)}
            />
          </label>
          <label>
            {isGenerating ? "Addresses to dial (only behind a load balancer or NAT)" : "Token"}
            <input
              {...(isGenerating
                ? { placeholder: "host:8503" }
                : ({ type: "password", required: true } as const))}
              autocomplete="off"
              spellcheck={false}
              value={text}
              onInput={(event) => setText(event.currentTarget.value)}
            />
          </label>
          {error !== "" && (
            <p class="field-error" role="alert">
              {error}
            </p>
          )}
          <p class="actions">
            <button type="submit" class="primary" disabled={isBusy}>
              {isGenerating ? "Generate" : "Establish"}
            </button>
            <button type="button" onClick={close}>
              Cancel
            </button>
          </p>
        </form>
      )}
    </Dialog>
  );
}

function GeneratedToken({ token }: { readonly token: string }) {
  const [isShown, setShown] = useState(false);
  return (
    <>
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
    </>
  );
}
