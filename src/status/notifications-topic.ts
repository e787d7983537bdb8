/**
 * The `Notifications` topic of `rollcall status`: whether a server sends, whether it can see the
 * cluster, and whether the receivers get its messages.
 */
import type { ServerReport } from "@rollcall/client";
import type { Facts } from "./facts.ts";
import { gone, problem, resolved, UNKNOWN, type Findings, type Problem } from "./findings.ts";

const DELIVERY_RUNBOOK = "docs/operate/notifications.md#a-delivery-fails";
const BLIND_RUNBOOK = "docs/operate/notifications.md#a-server-cannot-see-the-cluster";
const NO_SENDER_RUNBOOK = "docs/operate/notifications.md#no-server-is-sending";

const [ALIVE, FAILED] = [1, 4];

/** Returns undefined if no server has a receiver. */
export function judgeNotifications({ reports, members }: Facts): Findings | undefined {
  // Most clusters have no receiver, and the topics `Certificates` and `Disks` name the cause.
  if (reports.error !== undefined) {
    return { Summary: "", Problems: [], isOmitted: true, outcomeOf: () => UNKNOWN };
  }
  const all = reports.value.Servers ?? [];
  const servers = all.filter(({ Receivers }) => Receivers?.length);
  // A server that is down gives no report, but its gossip tag still shows that it has a receiver.
  const hasSilentCandidate = (members.value ?? []).some(
    ({ Name, Status, Tags }) =>
      (Status === ALIVE || Status === FAILED) &&
      Tags?.["ft_nt"] !== undefined &&
      all.some((report) => report.Name === Name && report.Error !== ""),
  );
  if (servers.length === 0 && !hasSilentCandidate) return undefined;

  // During a handover, two servers send for a moment.
  const senders = servers.filter(({ IsSender }) => IsSender);
  const sender = senders.find(({ BlindReason }) => !BlindReason) ?? senders[0];
  if (sender === undefined) return judgeWithoutSender(servers);

  const receivers = sender.Receivers ?? [];
  const failures = receivers
    .filter(({ FailureCount }) => FailureCount > 0)
    .map(({ Name, Host, Error }) => {
      const text = `${sender.Name} cannot deliver to ${Name} at ${Host}: ${Error}`;
      return problem(`notifications/${Name}`, "warning", text, DELIVERY_RUNBOOK);
    });
  return {
    Summary: `${sender.Name} sends to ${receivers.map(({ Name }) => Name).join(", ")}`,
    Problems: [...judgeSight(sender, servers), ...failures],
    outcomeOf(name, id) {
      if (id.startsWith("notifications:standby/")) {
        const hasReport = all.find(({ Name }) => Name === name)?.Error === "";
        if (sender.BlindReason) return UNKNOWN;
        return hasReport
          ? resolved(`${name} can see the cluster`)
          : gone(`${name} is not reporting`);
      }
      if (name === "") return undefined;
      return receivers.some(({ Name }) => Name === name)
        ? resolved(`${name} is accepting messages`)
        : gone(`${name} is no longer a receiver`);
    },
  };
}

function judgeWithoutSender(servers: readonly ServerReport[]): Findings {
  const outcomeOf = () => UNKNOWN;
  if (servers.length > 0 && servers.every(({ IsNotifierStarting }) => IsNotifierStarting)) {
    return { Summary: "A server starts sending 30 s after startup", Problems: [], outcomeOf };
  }
  const text = "No server appears to be sending notifications, so failures may go unreported";
  const Problems = [problem("notifications:no-sender", "warning", text, NO_SENDER_RUNBOOK)];
  return { Summary: "", Problems, outcomeOf };
}

/** Returns the problem of a blind sender, or else those of the other blind servers. */
function judgeSight(sender: ServerReport, servers: readonly ServerReport[]): Problem[] {
  if (sender.BlindReason) {
    const text = `${sender.Name} cannot see the cluster, so failures may go unreported: ${sender.BlindReason}`;
    return [problem("notifications:blind", "warning", text, BLIND_RUNBOOK)];
  }
  return servers
    .filter(({ BlindReason }) => BlindReason)
    .map(({ Name, BlindReason }) => {
      const text = `${Name} cannot see the cluster, so it cannot take over: ${BlindReason}`;
      return problem(`notifications:standby/${Name}`, "warning", text, BLIND_RUNBOOK);
    });
}
