/**
 * Converts the schemas of the API's records to TypeScript. In responses, only fields with
 * `omitempty` are optional. In requests, all fields are optional, and durations can be text.
 */
import { withoutLinks } from "../../src/http/openapi.ts";
import {
  fieldKind,
  outputFieldsOf,
  valuesOf,
  type FieldSchema,
  type TSchema,
} from "../../src/model/index.ts";

export type Direction = "response" | "input";

/** Collects the named records that `typeOf` encounters. `declarations` returns their interfaces. */
export class RecordTypes {
  readonly #responses = new Map<string, string>();
  readonly #inputs = new Map<string, string>();

  /** Returns the TypeScript type of a schema. */
  typeOf(schema: TSchema, direction: Direction): string {
    const field = schema as FieldSchema;
    const orNull = direction === "response" ? " | null" : "";
    switch (fieldKind(field)) {
      case "struct": {
        const type = this.#struct(field, direction);
        return field["x-nullable"] === true ? `${type}${orNull}` : type;
      }
      case "list":
        return `readonly ${parenthesized(this.typeOf(field.items ?? {}, direction))}[]${orNull}`;
      case "map":
        return `Readonly<Record<string, ${this.typeOf(valuesOf(field), direction)}>>${orNull}`;
      case "duration":
        return direction === "input"
          ? "number | string"
          : (DURATION_TYPES[field["x-output"] ?? ""] ?? "");
      case "bytes":
        return `string${orNull}`;
      case "time":
        return field["x-nullable"] === true ? `string${orNull}` : "string";
      case "bool":
        return field["x-nullable"] === true ? `boolean${orNull}` : "boolean";
      case "int":
        return field["x-nullable"] === true ? `number${orNull}` : "number";
      case "uint64":
      case "float":
        return "number";
      case "text":
        return "string";
      case "any":
        return "unknown";
    }
  }

  declarations(): string {
    const named = [
      ...[...this.#responses].map(([name, body]) => [name, body] as const),
      ...[...this.#inputs].map(([name, body]) => [this.#inputName(name), body] as const),
    ];
    const text = named
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
      .map(([name, body]) => `export interface ${name} ${body}\n`)
      .join("\n");
    return this.resolveNames(text);
  }

  /** Replaces the placeholders that `typeOf` returns for inputs. */
  resolveNames(text: string): string {
    return text.replaceAll(INPUT_PLACEHOLDER, (_, name: string) => this.#inputName(name));
  }

  /** Appends "Input" if a response record has the same name. */
  #inputName(name: string): string {
    return this.#responses.has(name) ? `${name}Input` : name;
  }

  #struct(field: FieldSchema, direction: Direction): string {
    const fields = direction === "response" ? outputFieldsOf(field) : (field.properties ?? {});
    const lines = Object.entries(fields).map(([key, property]) => {
      const note = docComment(property.description);
      const isOptional = direction === "input" || property["x-omitempty"] === true;
      return `${note}  readonly ${propertyName(key)}${isOptional ? "?" : ""}: ${indented(this.typeOf(property, direction))};`;
    });
    const body = `{\n${lines.join("\n")}\n}`;
    const name = capital(field["x-struct"] ?? "");
    if (name === "") return body;
    const named = direction === "response" ? this.#responses : this.#inputs;
    const other = named.get(name);
    // A different record with the same name is written inline.
    if (other !== undefined && other !== body) return body;
    named.set(name, body);
    return direction === "response" ? name : `input<${name}>`;
  }
}

/** A reference to an input. Its final name depends on the names of all response records. */
const INPUT_PLACEHOLDER = /input<(\w+)>/g;
const DURATION_TYPES: Readonly<Record<string, string>> = { "": "number", string: "string" };

/**
 * Returns the line of a field's doc comment, or "" without a text. A text such as `a/*` must not
 * end the comment.
 */
export const docComment = (text = ""): string =>
  text === "" ? "" : `  /** ${withoutLinks(text).replaceAll("*/", String.raw`*\/`)} */\n`;
export const indented = (text: string, by = "  "): string => text.replaceAll("\n", `\n${by}`);
const capital = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1);
const parenthesized = (type: string): string => (type.includes(" | ") ? `(${type})` : type);
export const propertyName = (key: string): string =>
  /^[A-Za-z_]\w*$/.test(key) ? key : JSON.stringify(key);
