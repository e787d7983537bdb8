/** Shows that a service fails open, and turns that on or off. */
import { statusOfChecks } from "../../../src/status/index.ts";
import { useWriteObstacle } from "../api/permission.ts";
import { Dialog } from "../components/dialog.tsx";
import { say, sayChanged } from "../components/messages.tsx";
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
  /** Why the user cannot change the state, or "". */
  readonly obstacle: string;
  readonly toggle: () => Promise<void>;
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
  const obstacle = useWriteObstacle([["service", service]]);

  const isOn = states?.has(name) === true;
  const toggle = (): Promise<void> =>
    setFailOpen(service, dc, !isOn).then(
      () =>
        sayChanged(`Fail-open is ${isOn ? "off" : "on"} for ${service}`, () =>
          setFailOpen(service, dc, isOn),
        ),
      (error: Error) => say(`${service}: ${error.message}`, { isError: true }),
    );
  return { state: states && (states.get(name) ?? "off"), isDown, obstacle, toggle };
}

interface NoticeProps {
  readonly failOpen: FailOpenSwitch;
  /** Whether to suggest failing open while the service is down. */
  readonly isOffered: boolean;
}

export function FailOpenNotice({ failOpen, isOffered }: NoticeProps) {
  const { state, isDown, obstacle, toggle } = failOpen;
  if (state === undefined || (state === "off" && !(isDown && isOffered))) return null;
  return (
    <p class="banner">
      <span>{TEXTS[state]}</span>
      <button
        type="button"
        disabled={obstacle !== ""}
        title={obstacle}
        onClick={() => void toggle()}
      >
        {state === "off" ? "Fail open" : "Turn off fail-open"}
      </button>
    </p>
  );
}

export function FailOpenDialog({
  failOpen: { state, obstacle, toggle },
  close,
}: Readonly<{ failOpen: FailOpenSwitch; close: () => void }>) {
  return (
    <Dialog title="Fail open" onClose={close}>
      <h2>Fail open?</h2>
      <p>{TEXTS.off}</p>
      {obstacle !== "" && <p class="finding">{obstacle}</p>}
      <div class="actions">
        <button
          type="button"
          class="primary"
          disabled={obstacle !== "" || state !== "off"}
          onClick={() => void toggle().then(close)}
        >
          Fail open
        </button>
        <button type="button" autofocus onClick={close}>
          Cancel
        </button>
      </div>
    </Dialog>
  );
}
