/** All services of a large datacenter at a glance, and the worst of them by name. */
import type { ServiceHealth } from "../../../src/status/index.ts";
import { datacenter } from "../api/connection.ts";
import { hrefOf, setQueryValue } from "../navigation/location.ts";
import { MoreLink } from "../components/card.tsx";
import { isOutdated, serviceSubject, shownStateOf, SubjectLine } from "./map-card.tsx";
import type { ServiceState } from "./service-state.ts";

/** More squares would be too small to click. */
const SQUARES_MAX = 600;
const [WIDTH, HEIGHT] = [280, 210];

/** The shapes that tell the states apart without color, as shares of a square's side. */
const SHAPES: Partial<Record<ServiceState, Readonly<{ radius: number; height: number }>>> = {
  degraded: { radius: 0.5, height: 1 },
  maintenance: { radius: 0.1, height: 0.5 },
};

interface ServiceGridProps {
  readonly services: readonly ServiceHealth[];
  /** The services that are not healthy, worst first. */
  readonly impaired: readonly ServiceHealth[];
  readonly focus: string;
}

export function ServiceGrid({ services, impaired, focus }: ServiceGridProps) {
  const hasSquares = services.length <= SQUARES_MAX;
  const listed = impaired.slice(0, hasSquares ? 3 : 9);
  const counts = [services.length - impaired.length, services.length];
  return (
    <div class="map-all">
      <p>
        <b>All services</b> {counts.map((n) => n.toLocaleString("en")).join(" of ")}{" "}
        {isOutdated() ? "were healthy" : "healthy"}
      </p>
      {hasSquares && <Squares services={services} focus={focus} />}
      {listed.map(({ name }) => (
        <button
          key={name}
          type="button"
          class="plain"
          aria-pressed={name === focus}
          onClick={() => setQueryValue("focus", name)}
        >
          <SubjectLine {...serviceSubject(name)} />
        </button>
      ))}
      {!hasSquares && impaired.length === 0 && <p>Services with problems are listed here.</p>}
      {!hasSquares && (
        <MoreLink href={hrefOf({ name: "services", dc: datacenter.value })}>
          {impaired.length > listed.length
            ? `${impaired.length - listed.length} more`
            : "Browse services"}
        </MoreLink>
      )}
    </div>
  );
}

/** The keyboard reaches each service through the search field, not through hundreds of squares. */
function Squares({ services, focus }: Omit<ServiceGridProps, "impaired">) {
  const columnCount = Math.max(12, 4 * Math.ceil(Math.sqrt(services.length / 12)));
  const pitch = WIDTH / columnCount;
  const side = pitch * 0.79;
  const height = Math.min(HEIGHT, pitch * Math.ceil(services.length / columnCount));
  return (
    <svg class="map-squares" width={WIDTH} height={height} aria-hidden="true">
      {services
        .toSorted((a, b) => a.name.localeCompare(b.name))
        .map((health, at) => {
          const { name } = health;
          const state = shownStateOf(health);
          const shape = SHAPES[state] ?? { radius: 0.25, height: 1 };
          const [x, y] = [(at % columnCount) * pitch, Math.floor(at / columnCount) * pitch];
          return (
            <g
              key={name}
              transform={`translate(${x} ${y})`}
              onClick={() => setQueryValue("focus", name)}
            >
              <title>{`${name}: ${state}`}</title>
              <rect
                class={`is-${state}`}
                y={(side * (1 - shape.height)) / 2}
                width={side}
                height={side * shape.height}
                rx={side * shape.radius}
              />
              {name === focus && (
                <rect class="is-focus" x="-2" y="-2" width={side + 4} height={side + 4} rx="4" />
              )}
            </g>
          );
        })}
    </svg>
  );
}
