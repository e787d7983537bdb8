/** Parses JSON configuration. A document must be one object. */
import { invalidConfig, RollcallError } from "../../errors/index.ts";
import { isJsonObject, JsonNumber, parseJsonDocument, type JsonValue } from "../json/index.ts";
import {
  DOCUMENT_MAX_CHARS,
  NESTING_MAX,
  NULL,
  type MapValue,
  type OnRepeatedKey,
  type Value,
} from "./value.ts";

/**
 * Parses a JSON configuration file.
 *
 * @returns the top-level map; empty for `null`
 * @throws {RollcallError} `config/invalid`, with Go's error text and the position
 */
export function parseJson(text: string, onRepeatedKey?: OnRepeatedKey): MapValue {
  if (text.length > DOCUMENT_MAX_CHARS) {
    throw invalidConfig(`document is longer than ${DOCUMENT_MAX_CHARS} characters`);
  }
  const json = parseDocument(text, onRepeatedKey);
  if (json === null) return { kind: "map", entries: new Map() };
  if (isJsonObject(json)) return mapOf(json);
  const type = Array.isArray(json) ? "array" : json instanceof JsonNumber ? "number" : typeof json;
  const goType = type === "boolean" ? "bool" : type;
  throw invalidConfig(
    `json: cannot unmarshal ${goType} into Go value of type map[string]interface {}`,
  );
}

function parseDocument(text: string, onRepeatedKey: OnRepeatedKey | undefined): JsonValue {
  try {
    return parseJsonDocument(text, NESTING_MAX, onRepeatedKey);
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw invalidConfig(error.message);
  }
}

function mapOf(object: Readonly<Record<string, JsonValue>>): MapValue {
  const entries = Object.entries(object).map(([key, item]) => [key, valueOf(item)] as const);
  return { kind: "map", entries: new Map(entries) };
}

function valueOf(json: JsonValue): Value {
  if (json === null) return NULL;
  if (typeof json === "string") return { kind: "string", value: json };
  if (typeof json === "boolean") return { kind: "bool", value: json };
  if (typeof json === "number" || json instanceof JsonNumber) return numberOf(json);
  if (isJsonObject(json)) return mapOf(json);
  return { kind: "list", items: json.map(valueOf), from: "brackets" };
}

function numberOf(json: number | JsonNumber): Value {
  const text = typeof json === "number" ? String(json) : json.text;
  const value = Number(text);
  if (!Number.isFinite(value)) {
    throw invalidConfig(`json: cannot unmarshal number ${text} into Go value of type float64`);
  }
  return { kind: "float", value, text };
}
