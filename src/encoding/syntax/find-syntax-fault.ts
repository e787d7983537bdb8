/** Finds the first mistake in a text of JSON or YAML. The code also runs in browsers. */
import {
  isScalar,
  parseAllDocuments,
  visit,
  type Document,
  type Node,
  type YAMLError,
  type YAMLMap,
} from "yaml";
import { findJsonFault, type Finding } from "./find-json-fault.ts";
import { joinUnindentedLines } from "./join-unindented-lines.ts";

export type Syntax = "JSON" | "YAML";

/** The YAML library is recursive, so several hundred levels overflow the stack. */
const TOO_DEEP = "the text is nested too deeply; use at most 100 levels";

/** A mistake in a text. */
export interface SyntaxFault {
  /** The description, without a final period. It can quote any key, but no value. */
  readonly message: string;
  /**
   * The place of the mistake, if the parser reports it. `offset` counts UTF-16 code units from 0,
   * and `line` counts from 1.
   */
  readonly place: Readonly<{ offset: number; line: number }> | undefined;
}

/**
 * Returns the first mistake in a text, or undefined if the text is valid.
 *
 * No key may appear twice in one object or mapping. YAML may have several documents and unknown
 * tags. Its aliases are never expanded, because a small text could expand to gigabytes.
 */
export function findSyntaxFault(text: string, syntax: Syntax): SyntaxFault | undefined {
  const found = syntax === "JSON" ? findJsonFault(text) : findYamlFault(text);
  if (found === undefined) return undefined;

  const message = found.message.replace(/^[A-Z](?=[a-z ])/, (letter) => letter.toLowerCase());
  if (found.offset === undefined) return { message, place: undefined };

  // A parser notices a missing bracket only after the last line break, where no line is visible.
  const offset = Math.min(found.offset, Math.max(0, text.trimEnd().length - 1));
  return { message, place: { offset, line: text.slice(0, offset).split("\n").length } };
}

/** Returns the message of the YAML library without the text that it quotes. */
function withoutValue({ code, message }: YAMLError): string {
  if (code === "RESOURCE_EXHAUSTION") return TOO_DEEP;
  if (code === "TAG_RESOLVE_FAILED") return "the tag is invalid";
  if (code === "BAD_DQ_ESCAPE") return "the string has an invalid escape sequence";
  return message.replace(/(?:(?<=\w): |(?<=YAML version) ).*/s, "");
}

function findYamlFault(text: string): Finding | undefined {
  try {
    // The library's search for duplicate keys needs a time that grows with the square of their
    // number. Without `intAsBigInt`, two long numbers could be rounded to the same key.
    const options = { uniqueKeys: false, prettyErrors: false, intAsBigInt: true };
    const documents = parseAllDocuments(joinUnindentedLines(text), options);

    const errors = "empty" in documents ? documents.errors : documents.flatMap((d) => d.errors);
    // libyaml and SnakeYAML need no space before a comment that follows a quote or a bracket.
    const error = errors.find(({ message }) => !message.startsWith("Comments must be separated"));
    if (error !== undefined) return { message: withoutValue(error), offset: error.pos[0] };
    return documents.map(findWrongName).find((finding) => finding !== undefined);
  } catch (error) {
    const isTooDeep = error instanceof RangeError;
    const message = isTooDeep ? TOO_DEEP : `the parser failed: ${(error as Error).message}`;
    return { message, offset: undefined };
  }
}

/** Returns a key that appears twice in a mapping, or an alias without an earlier anchor. */
function findWrongName(document: Document): Finding | undefined {
  const anchors = new Set<string>();
  let finding: Finding | undefined;
  const noteAnchor = ({ anchor }: Pick<Node, "anchor">): void => {
    if (anchor !== undefined) anchors.add(anchor);
  };

  visit(document, {
    Value: (_, node) => noteAnchor(node),
    Map(_, map) {
      noteAnchor(map);
      finding ??= findDuplicateKey(map);
    },
    Alias(_, { source, range }) {
      if (anchors.has(source)) return;
      finding ??= { message: "the alias has no anchor before it", offset: range?.[0] };
    },
  });
  return finding;
}

function findDuplicateKey({ items }: YAMLMap): Finding | undefined {
  const keys = new Set<unknown>();
  for (const { key } of items) {
    // Each `<<` merges another mapping, so repeating it loses nothing.
    if (!isScalar(key) || key.source === "<<") continue;
    if (keys.has(key.value)) {
      return { message: `the key "${key.source}" appears twice`, offset: key.range?.[0] };
    }
    keys.add(key.value);
  }
  return undefined;
}
