/**
 * Generates the type of the settings of an embedded agent: the configuration keys that have an
 * effect.
 */
import type { Shape } from "../../src/config/decode.ts";
import { checkShape, serviceShape } from "../../src/config/definitions.ts";
import { hasEffect } from "../../src/config/keys/key-row.ts";
import { CONFIG_SHAPE, keyRow, KEYS } from "../../src/config/keys/table.ts";
import { meaningInBlock } from "./config-blocks.ts";
import { docComment, indented, propertyName } from "./record-types.ts";

const HEAD = `/**
 * The keys of Consul's configuration files that have an effect in Rollcall.
 *
 * Generated from the table in config/keys/. To update it: \`npm run generate\`.
 */
`;

const SCALARS = { string: "string", bool: "boolean" } as const;

/** The blocks that occur in several places. Each is declared once, under its name. */
const NAMES: ReadonlyMap<Shape, string> = new Map([
  [serviceShape, "ServiceSettings"],
  [checkShape, "CheckSettings"],
  [serviceShape.fields["proxy"] as Shape, "ProxySettings"],
]);

export function settingsTypes(): string {
  const blocks = [...NAMES].map(
    ([shape, name]) => `\ntype ${name} = ${expandedTypeOf(shape, undefined)};\n`,
  );
  return `${HEAD}export interface Settings ${typeOf(CONFIG_SHAPE, "")}\n${blocks.join("")}`;
}

/** The keys that have an effect, with their defaults. */
const EFFECTIVE = new Map(KEYS.filter(hasEffect).map((row) => [row.key, row.default] as const));

const typeOf = (shape: Shape, path: string | undefined): string =>
  NAMES.get(shape) ?? expandedTypeOf(shape, path);

/**
 * @param path prefix of the keys, with a trailing dot; undefined inside a value, where all fields
 *   have an effect
 */
function expandedTypeOf(shape: Shape, path: string | undefined): string {
  if (typeof shape === "string") return SCALARS[shape as keyof typeof SCALARS] ?? "number";
  switch (shape.kind) {
    case "list":
      return `readonly ${typeOf(shape.of, undefined)}[]`;
    case "map":
      return `Readonly<Record<string, ${typeOf(shape.of, undefined)}>>`;
    case "any-map":
      return "Readonly<Record<string, unknown>>";
    case "any":
      return "unknown";
    case "struct": {
      const entries = Object.entries(shape.fields);
      if (path !== undefined) entries.sort(([a], [b]) => (a < b ? -1 : 1));
      const fields = entries.flatMap(([name, field]) => {
        const key = path === undefined ? undefined : `${path}${name}`;
        if (
          key !== undefined &&
          ![...EFFECTIVE.keys()].some((effective) => isWithin(effective, key))
        ) {
          return [];
        }
        const isGroup = key !== undefined && !EFFECTIVE.has(key);
        const defaultValue = key === undefined ? undefined : EFFECTIVE.get(key);
        const notes = [
          key === undefined ? meaningInBlock(shape, name) : keyRow(key)?.meaning,
          ...(isScalar(defaultValue) ? [`Default: ${JSON.stringify(defaultValue)}.`] : []),
        ].filter((text) => text !== undefined && text !== "");
        const note = docComment(notes.join(" "));
        const type = indented(typeOf(field, isGroup ? `${key}.` : undefined));
        return [`${note}  readonly ${propertyName(name)}?: ${type};`];
      });
      return `{\n${fields.join("\n")}\n}`;
    }
  }
}

const isWithin = (key: string, parent: string): boolean =>
  key === parent || key.startsWith(`${parent}.`);

const isScalar = (defaultValue: unknown): boolean =>
  defaultValue !== undefined && defaultValue !== "" && typeof defaultValue !== "object";
