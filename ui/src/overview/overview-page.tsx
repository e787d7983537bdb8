/** The home page: what is broken, whom it affects, and what changed just before. */
import { ArrowRight } from "lucide-static";
import { useMemo } from "preact/hooks";
import { worstFirst, type Overview } from "../../../src/status/index.ts";
import { agentSettings } from "../agent-settings.ts";
import { catalog, datacenters, overview } from "../api/catalog.ts";
import { connection } from "../api/connection.ts";
import { usePolled } from "../api/use-polled.ts";
import { hrefOf } from "../navigation/location.ts";
import { wallMs } from "../browser.ts";
import { readHistory } from "../changes/read-history.ts";
import { clusterStatus } from "../api/cluster-status.ts";
import { describeError } from "../api/errors.ts";
import { CopyButton } from "../components/copy-button.tsx";
import { LocalFirstStep } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Failure, Loading, NothingVisible } from "../components/states.tsx";
import { SERVERS_SERVICE, type CallGraph } from "../map/calls.ts";
import { useCalls, type Calls } from "../map/read-calls.ts";
import { ServiceMap, useMapModel } from "../map/service-map.tsx";
import { compareHealth, isWorking } from "../map/service-state.ts";
import { ChangesCard } from "./changes-card.tsx";
import { ClusterStrip } from "./cluster-strip.tsx";
import { ProblemsCard } from "./problems-card.tsx";
import { problemsOf, type OpenProblem } from "./problems.ts";
import { recoveriesOf } from "./recoveries.ts";
import { verdictOf, type Verdict } from "./verdict.ts";
import "./overview.css";

const NEEDS = "`service:read` and `node:read`";
const DAY_MS = 86_400_000;
const COPIED_MAX = 20;

export function OverviewPage({ dc }: { readonly dc: string }) {
  const calls = useCalls();
  const { error } = catalog.value;
  const health = overview.value;
  if (health === undefined) {
    return error ? (
      <Failure title="Overview" error={error} needs={NEEDS} />
    ) : (
      <Loading title="Overview" />
    );
  }
  // A token that may read all services sees at least that of the servers.
  if (health.total === 0 && agentSettings.hasAcls) {
    return <NothingVisible title="No services are visible" needs={NEEDS} />;
  }
  return <Content dc={dc} health={health} calls={calls} />;
}

function Content({ dc, health, calls }: Readonly<{ dc: string; health: Overview; calls: Calls }>) {
  const { Nodes, Services, FailingChecks } = catalog.value.value ?? {};
  const topics = clusterStatus.value?.topics;
  const { services, impaired } = useMemo(() => servicesOf(health), [health]);
  const problems = useMemo(
    () =>
      problemsOf({
        dc,
        overview: health,
        impaired,
        nodes: Nodes ?? [],
        services: Services ?? [],
        checks: FailingChecks ?? [],
        topics: topics ?? [],
      }),
    [health, topics],
  );
  const [worst] = problems;
  const map = useMapModel({ services, impaired, calls }, [worst?.service ?? ""]);
  const recoveries = useRecoveries(health);

  const { unknown, doubts, isDenied } = blindSpots();
  const verdict = verdictOf({
    dc,
    problems,
    failovers: map.failovers.byService,
    connection: connection.value,
    unknown,
    isDenied,
    counts: {
      services: services.length,
      maintenance: health.maintenance.length,
      nodes: Nodes?.length ?? 0,
      datacenters: datacenters.value.length,
    },
    lastResolvedMs: recoveries[0]?.endMs,
    nowMs: wallMs(),
  });

  return (
    <div class="overview">
      <PageHeader {...verdict}>
        <CopyButton
          label="Copy summary"
          what="Summary"
          text={() => summaryOf(verdict, problems, calls.graph)}
        />
        {worst && (
          <a class="button primary" href={hrefOf(worst.page)}>
            <span class="truncate">
              Open {worst.service ?? (worst.page.name === "node" ? worst.page.node : "Cluster")}
            </span>
            <Icon of={ArrowRight} />
          </a>
        )}
      </PageHeader>
      {services.length > 0 && <ServiceMap {...map} />}
      {services.length === 0 && !catalog.value.isPartial && (
        <LocalFirstStep
          title="Register your first service"
          text="Your services appear here on a live map, with their health and their callers. This command registers a service named `web`."
          command="services register"
          words={["-name=web", "-port=8080"]}
          needs="service:write"
          guide="docs/services/register.md"
        />
      )}
      <div class="halves">
        <ProblemsCard
          {...{ problems, recoveries, doubts }}
          isClear={verdict.status === "passing"}
        />
        <ChangesCard dc={dc} reloadKey={problems.length} />
      </div>
      <ClusterStrip dc={dc} />
    </div>
  );
}

function servicesOf({ all }: Overview) {
  const services = [...all.values()].filter(({ name }) => name !== SERVERS_SERVICE);
  const impaired = services
    .filter((one) => !isWorking(one))
    .toSorted((a, b) => compareHealth(a, b) || worstFirst(a, b));
  return { services, impaired };
}

/** Returns the parts of the cluster whose state is unknown, and the reasons. */
function blindSpots() {
  const { error, isPartial } = catalog.value;
  const status = clusterStatus.value;
  if (error) {
    const doubts = [`Can't read the services: ${describeError(error)}.`];
    return { unknown: ["Services"], doubts, isDenied: isPartial };
  }
  if (!status || status.isPending) return { unknown: undefined, doubts: [], isDenied: isPartial };

  const blind = status.topics.filter(
    ({ Name, IsUnknown }) => IsUnknown && !status.ignored.includes(Name),
  );
  const problems = blind.flatMap(({ Problems }) =>
    Problems.filter(({ Status }) => Status === "unknown"),
  );
  const needed = new Set(problems.flatMap(({ MissingPermissions = [] }) => MissingPermissions));
  const doubts = [
    ...(needed.size > 0 ? [`To see everything, your token needs ${[...needed].join(", ")}.`] : []),
    ...new Set(problems.filter((one) => !one.MissingPermissions).map(({ Text }) => Text)),
  ];
  return { unknown: blind.map(({ Name }) => Name), doubts, isDenied: needed.size > 0 };
}

function useRecoveries(health: Overview) {
  const read = useMemo(
    () => readHistory({ kind: "check,service", sinceMs: wallMs() - DAY_MS }, () => false),
    [],
  );
  const { value: changes } = usePolled(async (_, options) => (await read(options)).value.changes, {
    everyMs: 60_000,
    reloadKey: `${health.affectedCount} ${health.nodes.length}`,
  });

  const recoveries = useMemo(() => {
    const nodes = new Map(catalog.value.value?.Nodes?.map(({ Node, Status }) => [Node, Status]));
    return recoveriesOf(changes ?? [], wallMs(), ({ kind, name }) => {
      if (kind === "node") return Number(nodes.get(name) === "passing");
      const service = health.all.get(name);
      return service && isWorking(service) ? service.total : 0;
    });
  }, [changes, health]);
  return recoveries.filter(({ endMs }) => endMs > wallMs() - DAY_MS);
}

/** Returns the page as text for a chat. It has no values of keys. */
function summaryOf(verdict: Verdict, problems: readonly OpenProblem[], graph: CallGraph): string {
  const lines = problems.slice(0, COPIED_MAX).map(({ title, detail, service }) => {
    const callers = graph.callersOf(service ?? "").map(({ from }) => from || "other callers");
    const calledBy = callers.length > 0 ? `Called by ${callers.join(", ")}` : "";
    return `- ${[title, detail, calledBy].filter(Boolean).join(". ")}`;
  });
  return [verdict.title, verdict.detail, ...lines, location.href].join("\n");
}
