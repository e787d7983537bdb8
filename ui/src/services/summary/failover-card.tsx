/** The places that a service's prepared query tries, and the one that answers now. */
import { Lock } from "lucide-static";
import { faults } from "../../api/catalog.ts";
import { hrefOf, setQueryValue } from "../../navigation/location.ts";
import { Card } from "../../components/card.tsx";
import { Empty } from "../../components/states.tsx";
import { requirementsOf } from "../../queries/query-draft.ts";
import { capitalize, describeHealthy, isServing, type ServiceView } from "../service-view.ts";
import "./summary.css";

export function FailoverCard({
  dc,
  instances,
  failover: { value, isLoading, doubt },
}: Pick<ServiceView, "dc" | "instances" | "failover">) {
  if (value === undefined) {
    return <Card title="Failover">{!isLoading && <NoFailover dc={dc} doubt={doubt} />}</Card>;
  }

  const { query, name, state, answering, targets } = value;
  const places = [{ name: dc, isPeer: false, instances }, ...targets];
  const answeringAt =
    state === "exhausted" ? places.length : places.findIndex((place) => place.name === answering);
  const required = requirementsOf(query);
  const condition = new Intl.ListFormat("en").format(["is healthy", ...required]);
  const notes = {
    standby: `Lookups move to the next target when no instance in ${dc} ${condition}.`,
    "failed-over": `Lookups return to ${dc} as soon as one of its instances ${condition}.`,
    exhausted: `No target returns an instance that ${condition}, so lookups get nothing.`,
    unknown:
      "The answering datacenter is unknown: the query has not responded, or your token cannot read all instances.",
  };
  const link = (
    <a href={hrefOf({ name: "query", dc, id: query.ID }, name === query.Name ? {} : { name })}>
      {name}
    </a>
  );

  return (
    <Card title="Failover" action={<small>Prepared query {link}</small>}>
      <div class="pad">
        <ol class="failover-steps">
          {places.map((place, at) => (
            <li key={at} class={at > 0 && at === answeringAt ? "is-active" : ""}>
              <span class="step-number" aria-hidden="true">
                {at + 1}
              </span>
              <span class="grow">
                <b>{place.name}</b>
                {place.isPeer && " (peer)"}
                <small>
                  {capitalize(
                    describeHealthy(
                      place.instances,
                      place.instances === instances ? faults.value : undefined,
                    ),
                  )}
                  {at < answeringAt &&
                    required.length > 0 &&
                    place.instances?.some(isServing) &&
                    ", but none matches the query"}
                </small>
              </span>
              {at < answeringAt && <small class="critical">Skipped</small>}
              {at === answeringAt && (
                <small class={at === 0 ? "passing" : "accent"}>
                  <b>Answering now</b>
                </small>
              )}
              {at > answeringAt && answeringAt >= 0 && <small>Standby</small>}
            </li>
          ))}
        </ol>
        <small class="card-remark">{notes[state]}</small>
      </div>
    </Card>
  );
}

function NoFailover({ dc, doubt }: Readonly<{ dc: string; doubt: string }>) {
  if (doubt !== "") return <Empty icon={Lock} title="Failover unknown" text={doubt} />;
  return (
    <Empty
      title="No failover query"
      text={`Send lookups to another datacenter when ${dc} has no healthy instance.`}
    >
      <button type="button" onClick={() => setQueryValue("action", "failover")}>
        Set up failover
      </button>
    </Empty>
  );
}
