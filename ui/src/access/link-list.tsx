/** Selects the policies or the roles of a token or a role from the existing ones. */
import { useState } from "preact/hooks";
import { ACCESS_KINDS } from "./access.ts";
import { client } from "../api/connection.ts";
import { describeError } from "../api/errors.ts";
import { useLoaded } from "../api/live-query.ts";
import "./link-list.css";

/** A longer list has a filter. */
const SHORT_MAX = 6;
const SHOWN_MAX = 200;

interface LinkListProps {
  readonly kind: "policies" | "roles";
  /** The selected names, one per line. */
  readonly value: string;
  readonly isReadOnly: boolean;
  readonly change: (value: string) => void;
}

type Records = readonly Readonly<{ Name: string; Description: string }>[];

export function LinkList({ kind, value, isReadOnly, change }: LinkListProps) {
  const { acl } = client.value;
  const { value: all, error } = useLoaded<Records>(
    () => (kind === "policies" ? acl.policy.list() : acl.role.list()),
    kind,
  );
  const selected = value.split("\n").filter((name) => name !== "");
  // Those of the saved record come first, and no row moves after a click.
  const [saved] = useState(new Set(selected));
  const [filter, setFilter] = useState("");

  const matches = (all ?? [])
    .filter(({ Name, Description }) =>
      `${Name}\n${Description}`.toLowerCase().includes(filter.trim().toLowerCase()),
    )
    .toSorted(
      (a, b) => Number(saved.has(b.Name)) - Number(saved.has(a.Name)) || (a.Name < b.Name ? -1 : 1),
    );
  const toggle = (name: string): void =>
    change(
      (selected.includes(name)
        ? selected.filter((each) => each !== name)
        : [...selected, name]
      ).join("\n"),
    );

  return (
    <fieldset class="link-list">
      <legend>
        {ACCESS_KINDS[kind]}
        {selected.length > 0 && `: ${selected.join(", ")}`}
      </legend>
      {(all?.length ?? 0) > SHORT_MAX && (
        <input
          type="search"
          placeholder="Filter"
          aria-label={`Filter ${kind}`}
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
          // Enter would submit the form.
          onKeyDown={(event) => event.key === "Enter" && event.preventDefault()}
        />
      )}
      <div tabIndex={isReadOnly ? 0 : undefined}>
        {matches.slice(0, SHOWN_MAX).map(({ Name, Description }) => (
          <label key={Name} class="check">
            <input
              type="checkbox"
              disabled={isReadOnly}
              checked={selected.includes(Name)}
              onChange={() => toggle(Name)}
            />
            {Name} <span class="detail">{Description}</span>
          </label>
        ))}
        {matches.length > SHOWN_MAX && (
          <p>{matches.length - SHOWN_MAX} more. Filter to narrow the list.</p>
        )}
        {error !== undefined && <p>Can't load the list: {describeError(error)}</p>}
        {all !== undefined && matches.length === 0 && (
          <p>{all.length === 0 ? "There are none yet." : "No matches."}</p>
        )}
      </div>
    </fieldset>
  );
}
