/** The topics of `rollcall status`, with the same verdicts. */
import type { Topic } from "../../../src/status/index.ts";
import { clusterStatus, ICONS } from "../api/cluster-status.ts";
import { hrefOf } from "../navigation/location.ts";
import { Card } from "../components/card.tsx";
import { ProblemList } from "./problem-list.tsx";
import { Empty } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import type { Page } from "../navigation/routes.ts";

const SHOWN_PROBLEMS_MAX = 5;

/** The page that has the details of a topic. */
const DETAILS: Readonly<Record<string, (dc: string) => Page>> = {
  Members: (dc) => ({ name: "nodes", dc }),
  Services: (dc) => ({ name: "services", dc }),
  Datacenters: (dc) => ({ name: "datacenters", dc }),
  Peers: (dc) => ({ name: "peerings", dc, peer: "" }),
  Replication: (dc) => ({ name: "datacenters", dc }),
};

export function StatusCard({ dc }: { readonly dc: string }) {
  const topics = clusterStatus.value?.topics;
  return (
    <Card
      title="Status"
      note={
        <>
          From <code>rollcall status</code>, about every 10 s
        </>
      }
    >
      {topics === undefined ? (
        <Empty title="Checking…" />
      ) : (
        <ul class="list topics">
          {topics.map((topic) => (
            <TopicRow key={topic.Name} topic={topic} dc={dc} />
          ))}
        </ul>
      )}
    </Card>
  );
}

function TopicRow({ topic, dc }: { readonly topic: Topic; readonly dc: string }) {
  const { Name, Status, Summary, Problems } = topic;
  const details = DETAILS[Name]?.(dc);
  return (
    <li>
      <StatusIcon status={ICONS[Status]} label={Status} />
      <h3>{details === undefined ? Name : <a href={hrefOf(details)}>{Name}</a>}</h3>
      <div>
        {Summary !== "" && <p class="detail">{Summary}</p>}
        <ProblemList problems={Problems} dc={dc} shownMax={SHOWN_PROBLEMS_MAX} />
      </div>
    </li>
  );
}
