/** Lists the tokens and roles that a change affects. */
import { KeyRound, Users } from "lucide-static";
import { useState } from "preact/hooks";
import { datacenter } from "../api/connection.ts";
import { hrefOf } from "../navigation/location.ts";
import { Card } from "../components/card.tsx";
import { countOf } from "../components/count-of.ts";
import { Icon } from "../components/icon.tsx";
import type { Dependent } from "./access-requests.ts";

const SHOWN_MAX = 6;

interface DependentListProps {
  readonly title: string;
  readonly dependents: readonly Dependent[];
  /** Whether the names are links. In a dialog, following one would lose the edit. */
  readonly hasLinks?: boolean;
}

export function DependentList({ title, dependents, hasLinks }: DependentListProps) {
  const [shownMax, setShownMax] = useState(SHOWN_MAX);
  const dc = datacenter.value;
  const tokenCount = dependents.filter(({ kind }) => kind === "tokens").length;

  return (
    <Card title={title} note={`${countOf(tokenCount, "token")} in ${dc}`} class="dependents">
      <ul class="list">
        {dependents.slice(0, shownMax).map(({ kind, id, name, note }) => (
          <li key={id}>
            <Icon of={kind === "roles" ? Users : KeyRound} />
            <b class="grow truncate">
              {hasLinks ? (
                <a href={hrefOf({ name: "access-record", dc, kind, id })}>{name}</a>
              ) : (
                name
              )}
            </b>
            <small>{note}</small>
          </li>
        ))}
        {dependents.length === 0 && <li class="detail">None in this datacenter.</li>}
        {dependents.length > shownMax && (
          <li>
            <button type="button" class="small" onClick={() => setShownMax(Infinity)}>
              Show all {dependents.length}
            </button>
          </li>
        )}
      </ul>
    </Card>
  );
}
