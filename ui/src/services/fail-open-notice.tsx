/** Shows that a service fails open, and turns that on or off. */
import { statusOfChecks } from "../../../src/status/index.ts";
import { useAction, type Action } from "../api/action.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { Dialog } from "../components/dialog.tsx";
import { setFailOpen, useFailOpen, type FailOpenState } from "./fail-open.ts";
import type { ServiceView } from "./service-view.ts";

const TEXTS = {
  off: "If the check is wrong and the instances still work, fail open: DNS then returns failing instances while none is healthy. Never do this for a check that selects a database's primary.",
  on: "Fail-open is on: if no instance is healthy, DNS returns failing ones.",
  active:
    "This service is failing open: no instance is healthy, so DNS returns failing ones. The service mesh does not use them.",
} as const;

export interface FailOpenSwitch {
  /** Undefined until the state is known. */
  readonly state: FailOpenState | "off" | undefined;
  /** Whether failing checks leave DNS without an instance. */
  readonly isDown: boolean;
  readonly toggle: Action;
}

export function useFailOpenSwitch({
  service,
  dc,
  instances,
}: Pick<ServiceView, "service" | "dc" | "instances">): FailOpenSwitch {
  // Sidecars do not count for DNS.
  const statuses = new Set(instances.map(({ record }) => statusOfChecks(record.Checks ?? [])));
  const isDown =
    statuses.has("critical") &&
    [...statuses].every((status) => status === "critical" || status === "maintenance");

  const name = service.toLowerCase();
  const states = useFailOpen(`${dc} ${service} ${isDown}`, (other) => other === name);

  const isOn = states?.has(name) === true;
  const toggle = useAction("set-fail-open", {
    target: name,
    job: `turn ${isOn ? "off" : "on"} fail-open for ${service}`,
    needs: [["service", service]],
    run: (api) => setFailOpen(api, service, dc, !isOn),
  });
  return { state: states && (states.get(name) ?? "off"), isDown, toggle };
}

interface NoticeProps {
  readonly failOpen: FailOpenSwitch;
  /** Whether to suggest failing open while the service is down. */
  readonly isOffered: boolean;
}

export function FailOpenNotice({ failOpen, isOffered }: NoticeProps) {
  const { state, isDown, toggle } = failOpen;
  if (state === undefined || (state === "off" && !(isDown && isOffered))) return null;
  return (
    <p class="banner">
      <span>{TEXTS[state]}</span>
      <ActionButton action={toggle}>
        {state === "off" ? "Fail open" : "Turn off fail-open"}
      </ActionButton>
    </p>
  );
}

export function FailOpenDialog({
  failOpen: { state, toggle },
  close,
}: Readonly<{ failOpen: FailOpenSwitch; close: () => void }>) {
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if ((await toggle.run())?.outcome === "done") close();
  };
  return (
    <Dialog title="Fail open" onClose={close}>
      <form onSubmit={(event) => void submit(event)}>
        <h2>Fail open?</h2>
        <p>{TEXTS.off}</p>
        {toggle.obstacle !== "" && <p class="finding">{toggle.obstacle}</p>}
        <ActionProblem action={toggle} />
        <div class="actions">
          <ActionButton action={toggle} type="submit" class="primary" disabled={state !== "off"}>
            Fail open
          </ActionButton>
          <button type="button" autofocus onClick={close}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}
