/** The topics of `rollcall status`, with the same verdicts. */
import type { Level, Topic } from "../../../src/status/index.ts";
import { clusterStatus, ICONS, type ClusterStatus } from "./cluster-status.ts";
import { connection } from "../api/connection.ts";
import { hrefOf } from "../app/location.ts";
import { CopyButton } from "../components/copy-button.tsx";
import { ProblemList } from "./problem-list.tsx";
import { Loading, Notice } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import type { Page } from "../app/routes.ts";
import "./status-page.css";

const SHOWN_PROBLEMS_MAX = 5;

/** The page that has the details of a topic. */
const DETAILS: Readonly<Record<string, (dc: string) => Page>> = {
  Servers: (dc) => ({ name: "servers", dc }),
  Members: (dc) => ({ name: "nodes", dc }),
  Services: (dc) => ({ name: "services", dc }),
  Backups: (dc) => ({ name: "servers", dc }),
  Quota: (dc) => ({ name: "servers", dc }),
  Datacenters: (dc) => ({ name: "datacenters", dc }),
  Peers: (dc) => ({ name: "peerings", dc, peer: "" }),
  Replication: (dc) => ({ name: "datacenters", dc }),
};

export function StatusPage({ dc }: { readonly dc: string }) {
  const status = clusterStatus.value;
  if (connection.value === "no-agent") {
    return <Notice title={`The status of ${dc} is unknown`} text="The agent does not respond." />;
  }
  if (status === undefined) return <Loading title={`Status of ${dc}`} />;

  return (
    <>
      <div class="heading">
        <h1>{titleOf(status, dc)}</h1>
        <CopyButton label="Copy as text" what="Status" text={() => reportOf(status, dc)} />
      </div>
      <p class="detail">
        These are the verdicts of <code>rollcall status</code> for your token.
        {status.ignored.map((name) => ` The topic ${name} does not count in another datacenter.`)}
      </p>
      <ul class="rows topics" aria-label="Topics">
        {status.topics.map((topic) => (
          <TopicRow key={topic.Name} topic={topic} dc={dc} />
        ))}
      </ul>
    </>
  );
}

function TopicRow({ topic, dc }: { readonly topic: Topic; readonly dc: string }) {
  const { Name, Status, Summary, Problems } = topic;
  const details = DETAILS[Name]?.(dc);
  return (
    <li class={`is-${Status}`}>
      <h2>{details === undefined ? Name : <a href={hrefOf(details)}>{Name}</a>}</h2>
      <p class="level">
        <StatusIcon status={ICONS[Status]} label="" />
        {Status}
      </p>
      <div class="findings">
        {Summary !== "" && <p class="detail">{Summary}</p>}
        <ProblemList problems={Problems} dc={dc} shownMax={SHOWN_PROBLEMS_MAX} />
      </div>
    </li>
  );
}

const LIST = new Intl.ListFormat("en");

function titleOf({ level, topics, ignored, isPending }: ClusterStatus, dc: string): string {
  const namesWith = (wanted: Level): string =>
    LIST.format(
      topics
        .filter(({ Name, Status }) => Status === wanted && !ignored.includes(Name))
        .map(({ Name }) => Name.toLowerCase()),
    );
  if (level === "critical") return `${dc} is critical: ${namesWith(level)}`;
  if (isPending) return `Status of ${dc}`;
  if (level === "unknown") return `The status of ${dc} is partly unknown`;
  return level === "ok" ? `${dc} is healthy` : `${dc} has warnings: ${namesWith(level)}`;
}

const reportOf = ({ level, topics }: ClusterStatus, dc: string): string =>
  [
    `Status of ${dc}: ${level}`,
    ...topics.flatMap(({ Name, Status, Summary, Problems }) => [
      `${Name}: ${Status}${Summary && `. ${Summary}`}`,
      ...Problems.map(({ Text }) => `  - ${Text}`),
    ]),
  ].join("\n");
