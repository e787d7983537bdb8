export { parseHcl, parseStoredHcl } from "./parse-hcl.ts";
export { parseJson } from "./parse-json.ts";
export {
  goKindOf,
  goTypeOf,
  isPlainMap,
  plainMap,
  toJsonValue,
  toPlain,
  type MapValue,
  type OnRepeatedKey,
  type Plain,
  type PlainMap,
  type Value,
} from "./value.ts";
