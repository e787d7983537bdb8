/**
 * Turns the links between files of the repository into links of the site, and checks them in the
 * built site.
 */
import { cpSync, existsSync, readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";

const PICTURE = /\.(png|svg)$/;
const isExternal = (href) => /^[a-z]+:/.test(href);

/**
 * A plugin of markdown-it. A link to a file that is not a page leads to a copy of that file, which
 * browsers show as text. A link to a directory becomes plain text. A link to a missing file stays,
 * so `findBrokenLinks` reports it.
 *
 * @param linkedFiles receives the source of each copy, by the path of that copy on the site
 */
export function repositoryLinks(markdown, { root, srcDir, pages, linkedFiles }) {
  markdown.core.ruler.push("repository-links", ({ tokens, env }) => {
    const page = pages.find(({ route }) => `${route}.md` === env.relativePath);
    if (page === undefined) return;
    const sourceOf = (path) => posix.join(posix.dirname(page.source), decodeURI(path));
    const linkTo = (path) => `./${posix.relative(posix.dirname(page.route), path)}`;

    function rewritePicture(token) {
      const href = token.attrGet("src");
      if (isExternal(href)) {
        throw new Error(`${page.source}: the site loads nothing from other hosts: ${href}`);
      }
      const source = sourceOf(href);
      cpSync(join(root, source), join(srcDir, "files", source));
      token.attrSet("src", linkTo(`files/${source}`));
    }

    function rewriteLink(token, closing) {
      const href = token.attrGet("href");
      const [path, anchor] = href.split("#");
      if (isExternal(href) || path === "") return;
      const source = sourceOf(path);
      const target = pages.find((one) => one.source === source);
      const file = statSync(join(root, source), { throwIfNoEntry: false });
      if (target !== undefined) {
        token.attrSet("href", `${linkTo(`${target.route}.md`)}${anchor ? `#${anchor}` : ""}`);
      } else if (file?.isDirectory()) {
        token.hidden = closing.hidden = true;
      } else if (file !== undefined) {
        // Static hosts omit names that begin with a dot.
        const copy = `files/${source.replaceAll(/(^|\/)\./g, "$1_")}${PICTURE.test(source) ? "" : ".txt"}`;
        linkedFiles.set(copy, source);
        token.attrSet("href", linkTo(copy));
        // With a target, VitePress leaves the link to the browser.
        token.attrSet("target", "_self");
      }
    }

    for (const inline of tokens.map(({ children }) => children ?? [])) {
      for (const [at, token] of inline.entries()) {
        if (token.type === "image") rewritePicture(token);
        if (token.type !== "link_open") continue;
        rewriteLink(
          token,
          inline.slice(at).find(({ type }) => type === "link_close"),
        );
      }
    }
  });
}

/** Returns a line for each link of the built pages whose file or anchor does not exist. */
export function findBrokenLinks({ outDir, base, pages }) {
  const findAll = (text, pattern) => [...text.matchAll(pattern)].map(([, group]) => group);
  const built = new Map(
    pages.map(({ route, source }) => {
      const html = readFileSync(join(outDir, `${route}.html`), "utf8");
      const ids = new Set(findAll(html, /<\w[^>]*? id="([^"]*)"/g));
      return [`${route}.html`, { source, ids, links: findAll(html, /<a\b[^>]*? href="([^"]*)"/g) }];
    }),
  );
  function exists(href, from) {
    const { pathname, hash } = new URL(href, `http://site${base}${from}`);
    if (!pathname.startsWith(base)) return false;
    const path = decodeURI(pathname.replace(/\/$/, "/index.html")).slice(base.length);
    if (hash === "") return existsSync(join(outDir, path));
    return built.get(path)?.ids.has(decodeURIComponent(hash.slice(1))) === true;
  }
  return [...built].flatMap(([path, { source, links }]) =>
    links
      .filter((href) => !isExternal(href) && !exists(href, path))
      .map((href) => `${source}: ${href}`),
  );
}
