/**
 * Finds the lines of the faults in the rules of a policy, in HCL or JSON. The servers name a line
 * only for errors of syntax.
 */

export interface RuleFault {
  readonly line: number;
  readonly text: string;
  /** Whether the servers refuse the policy. Otherwise they ignore the line. */
  readonly isRefused: boolean;
}

interface Token {
  /** The text of the token, without its quotes. */
  readonly text: string;
  readonly line: number;
  readonly isQuoted: boolean;
}
/** A value, with the keys of all blocks around it. A block has no value. */
interface Setting {
  readonly keys: readonly Token[];
  readonly value?: Token;
}

const TOKEN = /\s+|#.*|\/\/.*|\/\*[^]*?\*\/|"((?:\\.|[^"\\\n])*)"|([\w.-]+|[^])/g;
const CLUSTER_RESOURCE = /^(acl|keyring|operator|mesh|peering)$/i;
const NAMED_RESOURCE = /^(agent|key|node|service|session|event|query)(_prefix)?$/i;

function tokensOf(rules: string): readonly Token[] {
  const tokens: Token[] = [];
  let line = 1;
  for (const [all, quoted, plain] of rules.matchAll(TOKEN)) {
    const text = quoted ?? plain;
    if (text !== undefined) tokens.push({ text, line, isQuoted: quoted !== undefined });
    line += all.split("\n").length - 1;
  }
  return tokens;
}

/** Extracts the settings from the text of ACL rules. Returns nothing after an error of syntax. */
function settingsOf(rules: string): readonly Setting[] {
  const settings: Setting[] = [];
  const blocks: Token[][] = [];
  let keys: Token[] = [];
  let isValue = false;
  for (const token of tokensOf(rules)) {
    const mark = token.isQuoted ? "word" : token.text.replace(/^[\w.-]+$/, "word");
    if (mark === "word" && !isValue) keys.push(token);
    else if (mark === "word") {
      settings.push({ keys: [...blocks.flat(), ...keys], value: token });
      keys = [];
    } else if (mark === "{" || mark === "[") {
      blocks.push(keys);
      if (keys.length > 0) settings.push({ keys: blocks.flat() });
      keys = [];
    } else if (mark === "}" || mark === "]") {
      if (keys.length > 0 || blocks.pop() === undefined) return [];
    } else if (!"=:,".includes(mark)) return [];
    isValue = mark === "=" || mark === ":";
  }
  return blocks.length === 0 && keys.length === 0 ? settings : [];
}

const refused = ({ line }: Token, text: string): RuleFault => ({ line, text, isRefused: true });
const ignored = ({ line }: Token, text: string): RuleFault => ({ line, text, isRefused: false });

function faultOfLevel(
  field: Token,
  value: Token | undefined,
  mayList: boolean,
): RuleFault | undefined {
  const valid = mayList ? '"read", "list", "write" or "deny"' : '"read", "write" or "deny"';
  if (value?.isQuoted !== true) {
    return refused(field, `Set ${field.text} to ${valid}, with the quotes.`);
  }
  if (valid.includes(`"${value.text.toLowerCase()}"`)) return undefined;
  return refused(value, `"${value.text}" is not a valid value of ${field.text}. Use ${valid}.`);
}

const isUnset = (value: Token | undefined): boolean =>
  value !== undefined && value.text === (value.isQuoted ? "" : "null");

/** @param complete the names of the rules that have the field `policy` */
function faultOf(
  { keys, value }: Setting,
  complete: ReadonlySet<Token | undefined>,
): RuleFault | undefined {
  const [resource, name, field] = keys;
  if (resource === undefined) return undefined;
  if (CLUSTER_RESOURCE.test(resource.text)) {
    return isUnset(value) ? undefined : faultOfLevel(resource, name ? undefined : value, false);
  }
  if (!NAMED_RESOURCE.test(resource.text)) {
    return ignored(resource, `${resource.text} is not a resource, so this rule has no effect.`);
  }
  if (field === undefined && value !== undefined) {
    const text = `This rule needs a name, as in ${resource.text} "web" { policy = "read" }.`;
    return (name?.text.toLowerCase() === "policy" ? ignored : refused)(resource, text);
  }
  if (name === undefined) return undefined;
  if (!complete.has(name)) return refused(name, 'This rule needs a field such as policy = "read".');
  if (field === undefined) return undefined;
  if (/^policy$/i.test(field.text)) return faultOfLevel(field, value, /^key/i.test(resource.text));
  if (/^intentions$/i.test(field.text) && /^service/i.test(resource.text)) {
    return isUnset(value) ? undefined : faultOfLevel(field, value, false);
  }
  return ignored(field, `${field.text} is not a field of ${resource.text}, and has no effect.`);
}

/** Returns at most one fault for each line. */
export function findRuleFaults(rules: string): readonly RuleFault[] {
  const settings = settingsOf(rules);
  const complete = new Set(
    settings.filter(({ keys }) => /^policy$/i.test(keys[2]?.text ?? "")).map(({ keys }) => keys[1]),
  );
  const byLine = new Map<number, RuleFault>();
  for (const fault of settings.flatMap((setting) => faultOf(setting, complete) ?? [])) {
    if (byLine.get(fault.line)?.isRefused !== true) byLine.set(fault.line, fault);
  }
  return [...byLine.values()];
}

/** Returns the fault for an error text of the servers that has a position. */
export function faultOfRefusal(message: string): RuleFault | undefined {
  const [, line, text = ""] = /ACL rules: .*?At (\d+):\d+: (.*)/s.exec(message) ?? [];
  return line === undefined ? undefined : { line: Number(line), text, isRefused: true };
}
