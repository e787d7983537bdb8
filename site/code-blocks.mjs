/**
 * A plugin of markdown-it for the code blocks of our pages:
 *
 * - A block with a file name after its language (```hcl web.hcl) shows that name.
 * - The blocks between `<!-- tabs -->` and `<!-- /tabs -->` become tabs.
 * - In a `console` block, the button copies only the commands, without their prompts and their
 *   output.
 */
import { spawnSync } from "node:child_process";

const LANGUAGE_NAMES = {
  console: "Shell",
  go: "Go",
  java: "Java",
  js: "JavaScript",
  python: "Python",
};

export function codeBlocks(markdown) {
  const { rules } = markdown.renderer;
  const { escapeHtml } = markdown.utils;
  const { fence, html_block: htmlBlock } = rules;

  markdown.core.ruler.push("tabs", markTabs);

  rules.fence = (tokens, at, ...rest) => {
    const token = tokens[at];
    const { language, fileName } = parseInfo(token);
    const code =
      language === "console"
        ? sessionHtml(token.content, markdown)
        : fence([Object.assign(token, { info: language })], 0, ...rest);
    const caption = fileName ? `<div class="file-name">${escapeHtml(fileName)}</div>` : "";
    return `<div class="code${token.meta?.isFirstTab ? " active" : ""}">${caption}${code}</div>\n`;
  };

  // The theme of VitePress switches the tabs of elements with these classes.
  rules.html_block = (tokens, at, ...rest) => {
    const { labels, endsTabs } = tokens[at].meta ?? {};
    if (endsTabs) return "</div></div>\n";
    if (labels === undefined) return htmlBlock(tokens, at, ...rest);
    const tabs = labels.map((label, tab) => {
      const id = `tab-${at}-${tab}`;
      const input = `<input type="radio" name="tabs-${at}" id="${id}"${tab === 0 ? " checked" : ""}>`;
      return `${input}<label for="${id}">${escapeHtml(label)}</label>`;
    });
    return `<div class="vp-code-group"><div class="tabs">${tabs.join("")}</div><div class="blocks">\n`;
  };
}

function parseInfo({ info }) {
  const [language, fileName] = info.trim().split(/\s+/);
  return { language, fileName };
}

const isComment = (token, text) =>
  token.type === "html_block" && token.content.includes(`<!-- ${text} -->`);

/**
 * Stores the labels of each group of tabs in its opening comment. A tab is named after its
 * language, or after its file if two languages are equal.
 */
function markTabs({ tokens, env }) {
  for (const [at, opening] of tokens.entries()) {
    if (!isComment(opening, "tabs")) continue;
    const end = tokens.findIndex((token, other) => other > at && isComment(token, "/tabs"));
    const blocks = tokens.slice(at + 1, end).filter(({ type }) => type !== "html_block");
    if (end === -1 || blocks.length === 0 || blocks.some(({ type }) => type !== "fence")) {
      throw new Error(
        `${env.relativePath}:${opening.map[0] + 1}: <!-- tabs --> must be followed by only code blocks, and then by <!-- /tabs -->`,
      );
    }
    const infos = blocks.map(parseInfo);
    const hasDistinctLanguages =
      new Set(infos.map(({ language }) => language)).size === infos.length;
    const labels = infos.map(({ language, fileName }) => {
      const name = LANGUAGE_NAMES[language] ?? language.toUpperCase();
      return hasDistinctLanguages ? name : (fileName ?? name);
    });
    opening.meta = { labels };
    blocks[0].meta = { isFirstTab: true };
    tokens[end].meta = { endsTabs: true };
  }
}

/** The button of VitePress leaves out all elements with the class `vp-copy-ignore`. */
function sessionHtml(text, markdown) {
  const lines = text.trimEnd().split("\n");
  let html = "";
  for (let at = 0; at < lines.length; at++) {
    const lineBreak = at === 0 ? "" : "\n";
    if (!lines[at].startsWith("$ ")) {
      html += `<span class="output vp-copy-ignore">${lineBreak}${markdown.utils.escapeHtml(lines[at])}</span>`;
      continue;
    }
    let command = lines[at].slice(2);
    while (at + 1 < lines.length && continuesOnNextLine(command)) command += `\n${lines[++at]}`;
    const [, highlighted] = /<code>(.*)<\/code>/s.exec(
      markdown.options.highlight(command, "bash", ""),
    );
    html += `${lineBreak}<span class="prompt vp-copy-ignore">$ </span>${highlighted}`;
  }
  const button = `<button title="Copy the commands" class="copy"></button><span class="lang"></span>`;
  return `<div class="language-console vp-adaptive-theme">${button}<pre class="shiki vp-code" tabindex="0"><code>${html}</code></pre></div>`;
}

/**
 * Whether a shell would wait for more lines of the command. `bash -n` parses a command without
 * running it.
 */
function continuesOnNextLine(command) {
  if (command.endsWith("\\")) return true;
  const env = { PATH: process.env.PATH, LC_ALL: "C" };
  const { stderr, error } = spawnSync("bash", ["-n"], { input: command, encoding: "utf8", env });
  if (error) throw error;
  return /unexpected (end of file|EOF)|here-document/.test(stderr);
}
