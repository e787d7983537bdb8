/**
 * The controls that filter a list. Their values are in the query string, so that a link shows the
 * same list.
 */
import { STATUS_WORDS, STATUSES, type Status } from "../../../src/status/index.ts";
import { queryValue, setQueryValue } from "../navigation/location.ts";

/** Returns whether the text filter of the page matches one of the texts. */
export const matchesFilter = (...texts: readonly string[]): boolean =>
  texts.join("\n").toLowerCase().includes(queryValue("filter").trim().toLowerCase());

/** Returns whether `StatusFilter` accepts the status. */
export const matchesStatus = (status: Status): boolean =>
  ["", status].includes(queryValue("status"));

/** Returns `40`, or `3 of 40` if a filter hides some items. */
export const countText = (shown: readonly unknown[], all: readonly unknown[]): string =>
  shown.length === all.length ? String(all.length) : `${shown.length} of ${all.length}`;

const FILTERED_ROWS_MIN = 10;

/** Returns whether a list is long enough for filters, or a link has already set one. */
export const needsFilter = (rowCount: number): boolean =>
  rowCount >= FILTERED_ROWS_MIN || queryValue("filter") !== "" || queryValue("status") !== "";

export function TextFilter({ label }: { readonly label: string }) {
  return (
    <input
      type="search"
      data-key="f"
      placeholder={label}
      aria-label={label}
      value={queryValue("filter")}
      onInput={(event) => setQueryValue("filter", event.currentTarget.value)}
    />
  );
}

interface ChoiceProps {
  /** The name of the value in the query string. */
  readonly name: string;
  readonly label: string;
  readonly options: readonly (readonly [value: string, text: string])[];
}

/** Shows a filter that selects one of several values. */
export function Choice({ name, label, options }: ChoiceProps) {
  const chosen = queryValue(name);
  return (
    <select aria-label={label} onChange={(event) => setQueryValue(name, event.currentTarget.value)}>
      <option value="">{label}: all</option>
      {options.map(([value, text]) => (
        <option key={value} value={value} selected={value === chosen}>
          {text}
        </option>
      ))}
    </select>
  );
}

export const StatusFilter = () => (
  <Choice
    name="status"
    label="Status"
    options={STATUSES.map((each) => [each, STATUS_WORDS[each]])}
  />
);
