/**
 * A plugin of markdown-it with which VitePress reads a page as plain Markdown, and not as a
 * template of Vue.
 */

/**
 * The HTML that a page may use. Any other text in angle brackets, such as `<name>`, is shown as it
 * is written.
 */
const ALLOWED_TAG = /(<\/?(?:br|details|kbd|sub|summary|sup) ?\/?>)/;

export function githubMarkdown(markdown) {
  const { rules } = markdown.renderer;
  const toHtml = (text) =>
    text
      .replaceAll(/<!--.*?-->/gs, "")
      .split(ALLOWED_TAG)
      .map((part, at) => (at % 2 === 1 ? part : markdown.utils.escapeHtml(part)))
      .join("");
  rules.html_inline = rules.html_block = (tokens, at) => toHtml(tokens[at].content);

  // Otherwise the middle of a text such as `service:id:1` would become a picture.
  markdown.core.ruler.disable("emoji");

  // Vue evaluates `{{ … }}` everywhere except inside an element with `v-pre`.
  const render = markdown.render.bind(markdown);
  markdown.render = (text, page) => `<div v-pre>${render(text, page)}</div>`;

  markdown.core.ruler.push("row-ids", addRowIds);
}

/**
 * Gives an ID to each row of a table that begins with a name in code style, so that the search can
 * lead to that row.
 */
function addRowIds({ tokens }) {
  const counts = new Map();
  for (const [at, token] of tokens.entries()) {
    if (token.type !== "tr_open" || tokens[at + 1].type !== "td_open") continue;
    const [first] = tokens[at + 2].children;
    if (first?.type !== "code_inline") continue;
    const id = `row-${first.content.replaceAll(/\W+/g, "-").replaceAll(/^-|-$/g, "")}`;
    const count = counts.get(id) ?? 0;
    counts.set(id, count + 1);
    token.attrSet("id", count === 0 ? id : `${id}--${count}`);
  }
}
