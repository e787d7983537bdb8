/**
 * A position in a filter expression, and the tokens that the parser expected there.
 *
 * go-bexpr's parser is generated from a PEG grammar. Its errors name the farthest position that a
 * rule reached, with all tokens that a rule expected there:
 *
 *     1:8 (7): no match found, expected: ".", "[", [ \t\r\n], [a-zA-Z0-9_] or EOF
 *
 * This class records them at each attempt to match a token. An error that a rule reports itself
 * replaces this text.
 */
const EOF = "EOF";
/**
 * The largest number of errors that are reported, because finding the line and column of each takes
 * linear time.
 */
const ERRORS_MAX = 10;

export class Cursor {
  readonly #text: string;
  #at = 0;
  #farthest = 0;
  #expected = new Set<string>();
  readonly #errors = new Set<string>();

  constructor(text: string) {
    this.#text = text;
  }

  get at(): number {
    return this.#at;
  }
  /** Returns to the start of an alternative. */
  backTo(at: number): void {
    this.#at = at;
  }
  textSince(start: number): string {
    return this.#text.slice(start, this.#at);
  }
  get failed(): boolean {
    return this.#errors.size > 0;
  }

  literal(word: string): boolean {
    if (!this.#text.startsWith(word, this.#at)) return this.#miss(JSON.stringify(word));
    this.#at += word.length;
    return true;
  }

  /**
   * Consumes the next character if it is one of `characters`, and reports whether it was.
   *
   * @param name the character class in the grammar
   */
  oneOf(characters: RegExp, name: string): boolean {
    if (!characters.test(this.#text.charAt(this.#at))) return this.#miss(name);
    this.#at++;
    return true;
  }

  /** Matches zero or more characters. */
  manyOf(characters: RegExp, name: string): void {
    while (this.oneOf(characters, name));
  }

  end(): boolean {
    return this.#at === this.#text.length || this.#miss(EOF);
  }

  /** Reports whether `attempt` succeeds here. Consumes nothing. */
  peek(attempt: () => boolean): boolean {
    const start = this.#at;
    const succeeded = attempt();
    this.#at = start;
    return succeeded;
  }

  /**
   * Consumes the text up to and including `character`. Without one, consumes the rest and returns
   * false.
   */
  skipThrough(character: string): boolean {
    const found = this.#text.indexOf(character, this.#at);
    this.#at = found === -1 ? this.#text.length : found + 1;
    return found !== -1;
  }

  /**
   * Records a syntax error at a position of the expression.
   *
   * @param rule the display name of the rule that failed
   */
  report(rule: string, error: string, at: number = this.#at): void {
    if (this.#errors.size === ERRORS_MAX) return;
    this.#errors.add(`${this.#place(at)}: rule "${rule}": ${error}`);
  }

  /** Returns the errors, one per line. */
  errorText(): string {
    if (this.#errors.size > 0) return [...this.#errors].join("\n");
    const expected = [...this.#expected].filter((name) => name !== EOF).sort();
    if (this.#expected.has(EOF)) expected.push(EOF);
    const last = expected.pop() ?? "";
    const list = expected.length === 0 ? last : `${expected.join(", ")} or ${last}`;
    return `${this.#place(this.#farthest)}: no match found, expected: ${list}`;
  }

  #miss(name: string): false {
    if (this.#at > this.#farthest) {
      this.#farthest = this.#at;
      this.#expected.clear();
    }
    if (this.#at === this.#farthest) this.#expected.add(name);
    return false;
  }

  /**
   * Formats `line:column (offset)`. Columns are characters from 1, but 0 at a line break; offsets
   * are bytes from 0.
   */
  #place(at: number): string {
    const before = this.#text.slice(0, at);
    const isBreak = this.#text[at] === "\n";
    const lines = before.split("\n");
    const line = lines.length + (isBreak ? 1 : 0);
    const column = isBreak ? 0 : Array.from(lines.at(-1) ?? "").length + 1;
    return `${line}:${column} (${new TextEncoder().encode(before).length})`;
  }
}
