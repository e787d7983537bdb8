/** A service's DNS names, each with the answer that it gives now. */
import type { ExplainedInstances } from "@rollcall/client";
import type { Status } from "../../../../src/status/index.ts";
import { agentSettings } from "../../agent-settings.ts";
import { usePolled } from "../../api/use-polled.ts";
import { describeError } from "../../api/errors.ts";
import { Card } from "../../components/card.tsx";
import { StatusIcon } from "../../components/status-icon.tsx";
import type { Failover } from "../../map/failover.ts";
import { DnsName, dnsNameOf } from "../../components/dns-name.tsx";
import { healthKeyOf, isDnsLabel, type ServiceView, type Reason } from "../service-view.ts";
import { countInstances } from "../../components/count-of.ts";

type Answer = readonly [status: Status, text: string];

const POLL_MS = 30_000;
const DENIED: Answer = ["critical", "This agent's DNS token cannot read the instances."];

type Props = Pick<ServiceView, "service" | "instances" | "failover">;

export function DnsCard({ service, instances, failover: { value: failover } }: Props) {
  const { value, error } = usePolled(
    async (api, options) => {
      const request = { ...options, path: service, explain: "dns" };
      const response = await api.call("GET /v1/health/service/:service", request);
      return describeLookup(response.value as ExplainedInstances, response.isPartial);
    },
    { everyMs: POLL_MS, reloadKey: healthKeyOf(instances) },
  );
  const direct: Answer =
    error === undefined
      ? (value ?? ["none", "Checking…"])
      : ["none", `Unknown: ${describeError(error)}`];

  return (
    <Card title="DNS names">
      <ul class="pad dns-names">
        <Name
          name={dnsNameOf(service, "service")}
          answer={
            isDnsLabel(service)
              ? direct
              : ["warning", "This name is not a valid DNS label. Use the HTTP API."]
          }
        />
        {failover !== undefined && (
          <Name
            name={dnsNameOf(failover.name, "query")}
            answer={
              direct === DENIED && failover.query.Token === "" ? DENIED : describeQuery(failover)
            }
          />
        )}
      </ul>
    </Card>
  );
}

function Name({ name, answer }: Readonly<{ name: string; answer: Answer }>) {
  const [status, text]: Answer =
    agentSettings.dnsPort > 0 ? answer : ["none", "DNS is disabled on this agent."];
  return (
    <li>
      <DnsName name={name} />
      <small class={status === "passing" ? "inline" : `inline ${status}`}>
        <StatusIcon status={status} label="" />
        {text}
      </small>
    </li>
  );
}

function describeLookup(
  { Instances, Excluded, FailOpen }: ExplainedInstances,
  isPartial: boolean,
): Answer {
  const countExcluded = (kind: string): number =>
    (Excluded ?? []).filter(({ Reasons }) =>
      Reasons?.every((reason) => (reason as Reason).Kind === kind),
    ).length;

  // DNS shuffles its answers, so an instance that did not fit into this one still gets requests.
  const count = (Instances?.length ?? 0) + countExcluded("truncation");
  if (FailOpen === true) return ["warning", `Failing open with ${countInstances(count)}.`];
  if (count > 0) return ["passing", `${isPartial ? "At least " : ""}${countInstances(count)}.`];
  if (isPartial) return ["none", "Unknown: your token cannot read all instances."];
  return countExcluded("dns-token") > 0
    ? DENIED
    : ["critical", "No instances. This name does not fail over."];
}

function describeQuery({ state, answerCount, answering }: Failover): Answer {
  if (state === "unknown") return ["none", "The query's answer is unknown."];
  if (state === "exhausted") return ["critical", "No instances, here or in a failover target."];
  return ["passing", `${countInstances(answerCount)}, from ${answering}.`];
}
