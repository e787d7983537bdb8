/** Splits the rules of a policy, in HCL or JSON, into settings with their places in the text. */

export interface Token {
  /** The text of the token, without its quotes. */
  readonly text: string;
  readonly line: number;
  /** The offsets at which the token starts and ends. */
  readonly range: readonly [from: number, to: number];
  readonly isQuoted: boolean;
}
/** A value, with the keys of all blocks around it. A block has no value. */
export interface Setting {
  readonly keys: readonly Token[];
  readonly value?: Token;
  /** The offset of the innermost block around the value. In JSON, several can share their keys. */
  readonly blockAt?: number | undefined;
}

const TOKEN = /\s+|#.*|\/\/.*|\/\*[^]*?\*\/|"((?:\\.|[^"\\\n])*)"|([\w.-]+|[^])/g;

function tokensOf(rules: string): readonly Token[] {
  const tokens: Token[] = [];
  let line = 1;
  for (const found of rules.matchAll(TOKEN)) {
    const [all, quoted, plain] = found;
    const range = [found.index, found.index + all.length] as const;
    const text = quoted ?? plain;
    if (text !== undefined) tokens.push({ text, line, range, isQuoted: quoted !== undefined });
    line += all.split("\n").length - 1;
  }
  return tokens;
}

/** Returns the settings of ACL rules, or none and the token at which the syntax goes wrong. */
export function parseSettings(
  rules: string,
): Readonly<{ settings: readonly Setting[]; stoppedAt: Token | undefined }> {
  const settings: Setting[] = [];
  const blocks: Token[][] = [];
  const offsets: number[] = [];
  let keys: Token[] = [];
  let isValue = false;
  for (const token of tokensOf(rules)) {
    const mark = token.isQuoted ? "word" : token.text.replace(/^[\w.-]+$/, "word");
    if (mark === "word" && !isValue) keys.push(token);
    else if (mark === "word") {
      settings.push({ keys: [...blocks.flat(), ...keys], value: token, blockAt: offsets.at(-1) });
      keys = [];
    } else if (mark === "{" || mark === "[") {
      blocks.push(keys);
      offsets.push(token.range[0]);
      if (keys.length > 0) settings.push({ keys: blocks.flat() });
      keys = [];
    } else if (mark === "}" || mark === "]") {
      if (keys.length > 0 || blocks.pop() === undefined) return { settings: [], stoppedAt: token };
      offsets.pop();
    } else if (!"=:,".includes(mark)) return { settings: [], stoppedAt: token };
    isValue = mark === "=" || mark === ":";
  }

  const stoppedAt = keys[0] ?? blocks.flat()[0];
  return { settings: stoppedAt === undefined ? settings : [], stoppedAt };
}
