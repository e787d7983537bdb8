/**
 * Says that a service fails open, or offers it while clients get no instance. One click switches it
 * on or off.
 */
import { writeObstacle } from "../api/connection.ts";
import { setFailOpen, useFailOpen } from "./fail-open.ts";
import { useAllowed } from "../api/permission.ts";
import { statusOfChecks, type Instance } from "../../../src/status/index.ts";
import { say, sayChanged } from "../components/messages.tsx";

interface NoticeProps {
  readonly service: string;
  readonly dc: string;
  readonly instances: readonly Instance[];
}

const TEXTS = {
  off: "DNS returns no instance. If the check is wrong and the instances still work, fail open: DNS then returns failing instances while none is healthy. Never do this for a check that selects the primary of a database.",
  on: "Fail-open is on: if no instance is healthy, DNS returns failing ones.",
  active:
    "This service fails open: no instance is healthy, so DNS returns failing ones. The service mesh does not use them.",
} as const;

export function FailOpenNotice({ service, dc, instances }: NoticeProps) {
  // Sidecars do not count for DNS.
  const statuses = new Set(instances.map(({ record }) => statusOfChecks(record.Checks ?? [])));
  const isDown =
    statuses.has("critical") &&
    [...statuses].every((status) => status === "critical" || status === "maintenance");
  const name = service.toLowerCase();
  const states = useFailOpen(`${dc} ${service} ${isDown}`, (other) => other === name);
  const mayWrite = useAllowed("service", service, "write");
  const state = states?.get(name) ?? "off";
  if (states === undefined || (state === "off" && !isDown)) return null;
  const isOn = state !== "off";
  const obstacle = mayWrite ? writeObstacle.value : `Your token needs service:write on ${service}.`;
  const toggle = (): Promise<void> =>
    setFailOpen(service, dc, !isOn).then(
      () =>
        sayChanged(`Fail-open is ${isOn ? "off" : "on"} for ${service}`, () =>
          setFailOpen(service, dc, isOn),
        ),
      (error: Error) => say(`${service}: ${error.message}`, { isError: true }),
    );
  return (
    <p class="finding with-action">
      <span>{TEXTS[state]}</span>
      <button
        type="button"
        disabled={obstacle !== ""}
        title={obstacle}
        onClick={() => void toggle()}
      >
        {isOn ? "Switch off fail-open" : "Fail open"}
      </button>
    </p>
  );
}
