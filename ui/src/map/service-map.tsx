/** The "Service map" card: all services if they fit, and otherwise one with its neighbors. */
import { ChevronRight } from "lucide-static";
import { useRef } from "preact/hooks";
import type { ServiceHealth } from "../../../src/status/index.ts";
import { agentSettings } from "../agent-settings.ts";
import { datacenter } from "../api/connection.ts";
import { hrefOf, queryValue, setQueryValue } from "../navigation/location.ts";
import { Card } from "../components/card.tsx";
import { manualHref } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { Segmented } from "../components/tabs.tsx";
import { ServiceNames } from "../components/service-names.tsx";
import { callGraphOf, mostCalled, OTHER_CALLERS } from "./calls.ts";
import { Canvas } from "./canvas.tsx";
import { FullMap } from "./full-map.tsx";
import { treeOf } from "./map-list.tsx";
import { MapNote, Neighbors } from "./neighbors.tsx";
import type { Calls } from "./read-calls.ts";
import { useFailovers, type Failovers } from "./read-failover.ts";
import { ServiceGrid } from "./service-grid.tsx";

const FULL_MAP_MAX = 20;
/** More arrows cannot be followed by eye, and take seconds to lay out. */
const CALLS_MAX = 80;
const FOCUS_HEIGHT = 384;
const NO_CALLS = callGraphOf({ Edges: [], Now: "" }, []);

interface MapSources {
  readonly services: readonly ServiceHealth[];
  /** The services that are not healthy, worst first. */
  readonly impaired: readonly ServiceHealth[];
  readonly calls: Calls;
}

export interface MapModel extends MapSources {
  /** The service in the middle of a large map. Undefined if the map shows all services. */
  readonly focus: string | undefined;
  readonly failovers: Failovers;
}

/** @param further services whose failover the page needs, even if the map does not show them */
export function useMapModel(sources: MapSources, further: readonly string[]): MapModel {
  const { services, impaired, calls } = sources;
  // The focus is chosen once, so that a later failure does not replace what somebody is reading.
  const first = useRef<string | undefined>(undefined);
  first.current ??= impaired[0]?.name;
  if (!calls.isLoading) first.current ??= mostCalled(calls.graph) ?? services[0]?.name;

  const isFull = services.length <= FULL_MAP_MAX && calls.graph.calls.length <= CALLS_MAX;
  const focus = isFull ? undefined : queryValue("focus") || (first.current ?? "");
  const shown = focus === undefined ? cardsOf(sources) : [focus];
  const failovers = useFailovers([...new Set([...further, ...shown])].filter(Boolean));
  return { ...sources, focus, failovers };
}

const hasNamedCallers = ({ graph }: Calls): boolean =>
  graph.calls.some(({ from }) => from !== OTHER_CALLERS);

/** A caller need not be registered, and a service that is called may have lost all instances. */
function cardsOf({ services, calls }: MapSources): readonly string[] {
  const ends = hasNamedCallers(calls)
    ? calls.graph.calls.flatMap(({ from, to }) => [from, to])
    : [];
  return [...new Set([...services.map(({ name }) => name), ...ends])].toSorted();
}

export function ServiceMap(model: MapModel) {
  const { services, calls, focus, failovers } = model;
  const isList = queryValue("view") === "list";
  const hasCallers = hasNamedCallers(calls);
  const doubt = `${calls.doubt} ${failovers.doubt}`.trim();
  const note = focus
    ? `${focus} and its neighbors`
    : hasCallers
      ? "Lookups in the last 24 hours"
      : "";
  const controls = (
    <div class="map-controls">
      {hasCallers && !isList && (
        <>
          <small class="map-legend">Watching now</small>
          <small class="map-legend is-recent">Recent lookup</small>
        </>
      )}
      {focus !== undefined && <FocusSearch names={services.map(({ name }) => name)} />}
      <div class="desktop-only">
        <Segmented
          label="View"
          value={isList ? "list" : "map"}
          options={[
            ["map", "Map"],
            ["list", "List"],
          ]}
          onChange={(view) => setQueryValue("view", view, "map")}
        />
      </div>
    </div>
  );

  return (
    <Card title="Service map" note={note} action={controls} class="service-map">
      {focus === undefined ? (
        <AllServices {...model} isList={isList} />
      ) : (
        <div class="map-focus">
          <ServiceGrid {...model} focus={focus} />
          {focus !== "" && (
            <Neighbors
              service={focus}
              calls={calls}
              failover={failovers.byService.get(focus)}
              isList={isList}
              minHeight={FOCUS_HEIGHT}
              linkTo={(name) => hrefOf({ name: "overview", dc: datacenter.value }, { focus: name })}
            />
          )}
        </div>
      )}
      {doubt !== "" && <MapNote text={doubt} />}
      {!hasCallers && !calls.isLoading && calls.doubt === "" && (
        <MapNote text={`Arrows appear once Rollcall can tell callers apart. ${adviceFor(calls)}`}>
          <a
            class="more-link"
            href={manualHref("docs/operate/usage.md#what-depends-on-what")}
            target="_blank"
          >
            Show me how <Icon of={ChevronRight} />
          </a>
        </MapNote>
      )}
    </Card>
  );
}

/** Returns what would give names to the callers. */
function adviceFor({ graph: { calls } }: Calls): string {
  const token = agentSettings.hasAcls
    ? "its own token from rollcall secure add-service"
    : "its own token, which requires ACLs";
  return calls.length > 0 && calls.every(({ isDns }) => isDns)
    ? `Your callers use DNS, which carries no token, so tokens alone won't help. Have each service call through rollcall run -upstream, with ${token}.`
    : `Give each service ${token}.`;
}

function AllServices({ isList, ...model }: MapModel & { readonly isList: boolean }) {
  const { calls, failovers } = model;
  const services = cardsOf(model);
  const graph = hasNamedCallers(calls) ? calls.graph : NO_CALLS;
  // Cards that were drawn before their arrows are known would jump.
  const draw = (width: number) =>
    calls.isLoading || failovers.isLoading ? (
      <div class="map-pending" aria-busy="true" />
    ) : (
      <FullMap
        services={services}
        calls={graph.calls}
        failovers={services.flatMap((service) => failovers.byService.get(service) ?? [])}
        width={width}
      />
    );
  return (
    <Canvas entries={treeOf(services, graph, failovers.byService)} isList={isList} draw={draw} />
  );
}

/** A whole name moves the focus at once. Enter moves it to the first name that has the text. */
function FocusSearch({ names }: { readonly names: readonly string[] }) {
  const search = (input: HTMLInputElement, isEnter: boolean): void => {
    const text = input.value.trim().toLowerCase();
    const matches = text === "" ? [] : names.filter((name) => name.toLowerCase().includes(text));
    const found = matches.find((name) => name.length === text.length) ?? (isEnter && matches[0]);
    if (found) setQueryValue("focus", found);
    input.setCustomValidity(isEnter && !found ? "No matching services." : "");
    input.reportValidity();
  };
  return (
    <>
      <input
        type="search"
        aria-label="Focus on a service"
        placeholder="Focus on a service"
        list="map-services"
        onInput={({ currentTarget }) => search(currentTarget, false)}
        onKeyDown={({ key, currentTarget }) => key === "Enter" && search(currentTarget, true)}
      />
      <ServiceNames id="map-services" names={names} />
    </>
  );
}
