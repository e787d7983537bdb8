/** Finds the places in which two answers differ. */
import { groupBy } from "../../../collections/index.ts";
import { isRecord, JsonNumber } from "../../../encoding/json/index.ts";
import type { Answer } from "./ask.ts";
import type { Question } from "./questions.ts";

type Path = readonly (string | number)[];

export interface Mismatch {
  /** `status`, `headers` or `body`, and then the keys and positions that lead to the value. */
  readonly path: Path;
  /** The path without positions and names, such as `body[].Service.Meta.*`. */
  readonly field: string;
  /** The values on both sides. A missing one is undefined. */
  readonly consul: unknown;
  readonly rollcall: unknown;
}

/** Lists that Consul shuffles, or builds from a Go map, as `ROUTE FIELD`. */
const UNORDERED = /^DNS |catalog\/services body\.\*$|execute body\.Nodes$/;
/** Routes whose body is a map by name. */
const MAP_ROUTES = /catalog\/services|intentions\/match/;
/** Fields whose keys are names. */
const MAPS = /^(Services|Nodes|Targets|Subsets|Failover|\w*Addresses)$/;
/** Fields in which the user chooses all keys and values, at any depth. */
export const FREE_FORM = /^(\w*Meta|Config|Arguments|Header|Add|Set)$/;

/** Returns all mismatches. If the status differs, that is the only one. */
export function findMismatches(question: Question, consul: Answer, rollcall: Answer): Mismatch[] {
  const { route } = question;
  const found: Mismatch[] = [];

  const compare = (path: Path, a: unknown, b: unknown): void => {
    if (isEqual(a, b)) return;
    const field = fieldOf(route, path);
    if (isRecord(a) && isRecord(b)) {
      for (const key of Object.keys({ ...a, ...b })) compare([...path, key], a[key], b[key]);
    } else if (Array.isArray(a) && Array.isArray(b)) {
      const isUnordered = UNORDERED.test(`${route} ${field}`);
      const pairs = pairElements(a, b, isUnordered);
      if (pairs.length === 0 && !isUnordered) found.push({ path, field, consul: a, rollcall: b });
      for (const [at, first, second] of pairs) compare([...path, at], first, second);
    } else found.push({ path, field, consul: a, rollcall: b });
  };

  compare(["status"], consul.status, rollcall.status);
  if (found.length > 0) return found;
  // Clients read the headers of results and of 404, but not those of other errors.
  const isError = Number(consul.status) >= 400 && consul.status !== 404;
  if (!isError) compare(["headers"], consul.headers, rollcall.headers);
  compare(["body"], consul.body, rollcall.body);
  return found;
}

function isEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (a instanceof JsonNumber) return b instanceof JsonNumber && a.text === b.text;
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item, at) => isEqual(item, b[at]));
  }
  if (!isRecord(a) || !isRecord(b)) return false;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => isEqual(a[key], b[key]));
}

/**
 * Pairs the elements that have no equal in the other list, with their positions. If the lists have
 * different lengths, each such element is paired with undefined.
 */
function pairElements(
  a: readonly unknown[],
  b: readonly unknown[],
  isUnordered: boolean,
): (readonly [at: number, a: unknown, b: unknown])[] {
  const [first = [], second = []] = [a, b].map((list) => {
    const items = list.map((value, at) => ({ at, value, text: canonicalJson(value) }));
    return isUnordered ? items.toSorted((x, y) => (x.text < y.text ? -1 : 1)) : items;
  });
  const without = (items: typeof first, others: typeof first): typeof first => {
    const equals = groupBy(others, ({ text }) => text);
    return items.filter(({ text }) => equals.get(text)?.pop() === undefined);
  };
  const onlyA = without(first, second);
  const onlyB = without(second, first);

  if (a.length === b.length) return onlyA.map(({ at, value }, i) => [at, value, onlyB[i]?.value]);
  return [
    ...onlyA.map(({ at, value }) => [at, value, undefined] as const),
    ...onlyB.map(({ at, value }) => [at, undefined, value] as const),
  ];
}

const canonicalJson = (value: unknown): string =>
  JSON.stringify(value, (_, part: unknown) =>
    isRecord(part)
      ? Object.fromEntries(Object.entries(part).toSorted(([a], [b]) => (a < b ? -1 : 1)))
      : part,
  );

function fieldOf(route: string, path: Path): string {
  if (path[0] !== "body") return path.join(".");

  let field = "body";
  let isMap = MAP_ROUTES.test(route);
  for (const [at, key] of path.entries()) {
    if (at === 0) continue;
    // A key that does not look like a Go field may belong to a map that a later Consul has added.
    const isField: boolean = !isMap && /^[A-Z][A-Za-z\d]*$/.test(String(key));
    if (typeof key === "number") field += "[]";
    else field += isField ? `.${key}` : ".*";
    if (isField && FREE_FORM.test(String(key)) && at < path.length - 1) return `${field}.*`;
    isMap = isField && MAPS.test(String(key));
  }
  return field;
}
