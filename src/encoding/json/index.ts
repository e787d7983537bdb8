/** Parses JSON as Go does. The codecs for records are in model/json. */
export * from "./parse.ts";
export { describeCharacter } from "./describe-character.ts";
