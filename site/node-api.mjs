/**
 * The reference of the npm packages, which TypeDoc generates from their doc comments. The build of
 * the site fails if a hand-written export has no comment.
 */
import { join } from "node:path";
import { Application } from "typedoc";

const FOLDER = "site/.cache/node-api";

/** Each entry point gets one page, which TypeDoc names after the `@module` tag of that file. */
const MODULES = [
  { name: "@rollcall/client", entry: "client/src/index.ts", route: "client" },
  { name: "rollcall", entry: "src/index.ts", route: "rollcall" },
  { name: "rollcall/testing", entry: "src/embed/testing/index.ts", route: "testing" },
];

/** The references of the HTTP API and of the configuration describe the types of these files. */
const GENERATED_FILES = ["client/src/endpoints.ts", "src/embed/settings.ts"];

/**
 * Writes the pages as Markdown.
 *
 * @param {string} root The directory of the repository.
 * @returns {Promise<import("../scripts/build/contents.ts").Section>} Their section of the table of
 *   contents.
 * @throws {Error} if an export has no comment, or a comment has a broken link
 */
export async function generateNodeApi(root) {
  const typedoc = await Application.bootstrapWithPlugins({
    entryPoints: MODULES.map(({ entry }) => join(root, entry)),
    tsconfig: join(root, "site/tsconfig.json"),
    exclude: GENERATED_FILES.map((file) => join(root, file)),
    // `npm run check` checks the types.
    skipErrorChecking: true,
    excludeExternals: true,
    disableSources: true,
    readme: "none",
    logLevel: "Warn",
    validation: { notDocumented: true, invalidLink: true, notExported: false },
    packagesRequiringDocumentation: ["rollcall", "@rollcall/client"],
    plugin: ["typedoc-plugin-markdown"],
    out: join(root, FOLDER),
    ...MARKDOWN_OPTIONS,
  });

  const project = await typedoc.convert();
  if (project !== undefined) typedoc.validate(project);
  if (project === undefined || typedoc.logger.hasWarnings()) {
    throw new Error("the reference of the npm packages is incomplete; see TypeDoc's warnings");
  }
  await typedoc.generateOutputs(project);

  const pages = MODULES.map(({ name, route }) => ({
    title: name,
    description: "",
    source: `${FOLDER}/${name}.md`,
    route: `node-api/${route}`,
  }));
  return { title: "Node API", pages };
}

/** The options of typedoc-plugin-markdown. */
const MARKDOWN_OPTIONS = {
  router: "module",
  hidePageHeader: true,
  hideBreadcrumbs: true,
  useCodeBlocks: true,
  sanitizeComments: true,
  parametersFormat: "table",
};
