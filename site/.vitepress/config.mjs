/**
 * The documentation as a website. `npm run docs` builds it with VitePress from the pages that
 * docs/README.md lists.
 *
 *     SITE_BASE      the path below which a web server offers the site, such as /rollcall (default: /)
 *     SITE_FOLDER    the directory for the built site, whose content is replaced (default: dist/docs)
 */
import { cpSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join, posix, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { codeBlocks } from "../code-blocks.mjs";
import { CONTENTS, readContents, routeOf, slugOf } from "../../scripts/build/contents.ts";
import { githubMarkdown } from "../github-markdown.mjs";
import { findBrokenLinks, repositoryLinks } from "../links.mjs";
import { generateNodeApi } from "../node-api.mjs";
import { searchOptions } from "../search.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));
const read = (path) => readFileSync(join(root, path), "utf8");
const base = posix.join("/", process.env.SITE_BASE ?? "", "/");
/** VitePress takes all pages from one directory, so the pages are copied there. */
const srcDir = join(root, "site/.cache/pages");

const sections = [];
for (const section of readContents(read(CONTENTS))) {
  sections.push(section);
  // The reference of the npm packages exists only on the site, and follows that of the HTTP API.
  if (section.title === "HTTP API") sections.push(await generateNodeApi(root));
}
const start = {
  title: "Documentation",
  description: "",
  source: CONTENTS,
  route: routeOf(CONTENTS),
};
const pages = [start, ...sections.flatMap((section) => section.pages)];

const unlisted = readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" })
  .map((name) => `docs/${name}`)
  .filter((path) => path.endsWith(".md") && !pages.some(({ source }) => source === path));
if (unlisted.length > 0) throw new Error(`add these pages to ${CONTENTS}: ${unlisted.join(", ")}`);

rmSync(srcDir, { recursive: true, force: true });
for (const { source, route } of pages) cpSync(join(root, source), join(srcDir, `${route}.md`));
cpSync(join(root, "ui/rollcall.svg"), join(srcDir, "public/rollcall.svg"));

const linkTo = ({ title, route }) => ({ text: title, link: `/${route.replace(/index$/, "")}` });
/** The sections that the bar at the top links to. */
const isInTopBar = ({ title }) => ["Get started", "Reference", "HTTP API"].includes(title);
/** The files that pages link to and that are not pages, by their path on the site. */
const linkedFiles = new Map();

export default {
  title: "Rollcall",
  description: "Service discovery, health checks and a key/value store, compatible with Consul",
  base,
  srcDir,
  outDir: resolve(root, process.env.SITE_FOLDER ?? "dist/docs"),
  cacheDir: join(root, "site/.cache/vite"),
  // The navigation is stored once, and not in each page.
  metaChunk: true,
  // `buildEnd` checks the links instead, because VitePress does not check their anchors.
  ignoreDeadLinks: true,
  head: [["link", { rel: "icon", href: `${base}rollcall.svg` }]],
  markdown: {
    // Plain URLs in the text are examples, not links.
    linkify: false,
    attrs: { disable: true },
    anchor: { slugify: slugOf },
    // The comments of the default themes have too little contrast.
    theme: { light: "github-light-default", dark: "github-dark-default" },
    config(markdown) {
      markdown.use(githubMarkdown);
      markdown.use(codeBlocks);
      markdown.use(repositoryLinks, { root, srcDir, pages, linkedFiles });
    },
  },
  themeConfig: {
    logo: { src: "/rollcall.svg", alt: "" },
    nav: [
      ...sections.filter(isInTopBar).map(({ title, pages }) => linkTo({ ...pages[0], title })),
      ...pages
        .filter(({ source }) => source === "CHANGELOG.md")
        .map((page) => linkTo({ ...page, title: JSON.parse(read("package.json")).version })),
    ],
    sidebar: sections.map(({ title, pages }, at) => ({
      text: title,
      collapsed: at > 0,
      items: pages.map(linkTo),
    })),
    outline: [2, 3],
    search: { provider: "local", options: searchOptions({ srcDir, pages }) },
    notFound: { quote: "This page does not exist. The search may find its new place." },
  },
  vite: { build: { chunkSizeWarningLimit: 4000 } },
  buildEnd({ outDir }) {
    for (const [path, source] of linkedFiles) cpSync(join(root, source), join(outDir, path));
    const faults = findBrokenLinks({ outDir, base, pages });
    if (faults.length > 0) throw new Error(`broken links:\n${faults.join("\n")}`);
  },
};
