/**
 * Random records and filter expressions, both derived from a schema. They use the same few values,
 * so that an expression matches some records and not others.
 */
import {
  fieldKind,
  valuesOf,
  type FieldSchema,
  type Static,
  type TSchema,
} from "../../../src/model/index.ts";
import { compileFilter } from "../../../src/model/filter/index.ts";
import { zeroFactory } from "../../../src/model/schema/zero-value.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import { pick } from "../harness/pick.ts";

/** The only key of the maps in random records. */
export const MAP_KEY = "rack";
export const TEXTS = ["v1", "v2"] as const;

/** Returns a record in which about half of the fields that filters can select have a value. */
export const drawRecord = <T extends TSchema>(random: SimRandom, schema: T): Static<T> =>
  drawValue(random, schema) as Static<T>;

const zeroOf = (schema: FieldSchema): unknown => zeroFactory(schema)();

function drawValue(random: SimRandom, schema: FieldSchema): unknown {
  const kind = fieldKind(schema);
  if (kind === "text") return pick(random, TEXTS);
  if (kind === "int") return random.between(1, 2);
  if (kind === "bool") return true;
  if (kind === "list") return [drawValue(random, schema.items ?? {})];
  if (kind === "map") return { [MAP_KEY]: drawValue(random, valuesOf(schema)) };
  if (kind !== "struct") return zeroOf(schema);

  const drawn = Object.entries(schema.properties ?? {}).map(([name, field]) => [
    name,
    random.float() < 0.5 ? drawValue(random, field) : zeroOf(field),
  ]);
  return Object.fromEntries(drawn);
}

/** The comparisons for each kind of field. Each pattern divides names, addresses and statuses. */
const COMPARISONS: Readonly<Record<string, readonly string[]>> = {
  text: ['matches "[1bg]$"', 'matches "[2l]$|^[A-Z]"', '== ""'],
  int: ["== 1", "!= 0"],
  bool: ["== true"],
  list: ["is empty", 'contains "v1"'],
  map: ["is empty", `contains "${MAP_KEY}"`],
};

/** Returns the valid expressions of each selector of a schema. */
export function listExpressions(schema: TSchema): ReadonlyMap<string, readonly string[]> {
  const isValid = (expression: string): boolean => {
    try {
      compileFilter(expression, schema);
      return true;
    } catch {
      return false;
    }
  };

  const bySelector = new Map<string, readonly string[]>();
  for (const [selector, kind] of listFields(schema, [])) {
    const valid = (COMPARISONS[kind] ?? []).map((end) => `${selector} ${end}`).filter(isValid);
    if (valid.length > 0) bySelector.set(selector, [...(bySelector.get(selector) ?? []), ...valid]);
  }
  return bySelector;
}

function* listFields(
  schema: FieldSchema,
  path: readonly string[],
): Generator<readonly [selector: string, kind: string]> {
  const kind = fieldKind(schema);
  yield [path.join("."), kind];
  if (kind === "list") yield* listFields(schema.items ?? {}, path);
  if (kind === "map") yield* listFields(valuesOf(schema), [...path, MAP_KEY]);
  if (kind !== "struct") return;
  for (const [name, field] of Object.entries(schema.properties ?? {})) {
    yield* listFields(field, [...path, name]);
  }
}
