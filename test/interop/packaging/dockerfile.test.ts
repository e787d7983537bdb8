/**
 * The first stage of the Dockerfile, without a container engine or its base image.
 * image-archive.test.ts builds and starts the last stage.
 *
 * @module-tag extended
 */
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../../../scripts/run-program.mjs";
import { AGENT_NODE, createDirectory, run } from "../harness/index.ts";

/** Returns the lines of a file of the checkout, without comments and empty lines. */
const readLines = (name: string): string[] =>
  readFileSync(join(ROOT, name), "utf8").match(/^[^#\n].*/gm) ?? [];

/**
 * Replaces the slow commands of the stage, whose results the gate already has. The bundle of the
 * checkout is up to date only if the stage has all of its inputs. Otherwise, the bundle script
 * starts a build, which fails without the npm packages.
 */
const STAND_INS = `
  apt-get() { test "$*" = update; }
  npm() {
    case $1 in
      ci) command npm "$@" --dry-run --offline >/dev/null && command npm pkg get name --workspaces >workspaces.json ;;
      run) test "$2" = build:exe && mkdir dist && cp -r "$CHECKOUT/dist/bin" dist/ &&
        "$NODE" scripts/build/update-bundle.ts && cp /bin/true dist/rollcall ;;
      *) false ;;
    esac
  }`;

/** Returns a directory with the files that `docker build` would send to the engine. */
function createContext(): string {
  const rules = readLines(".dockerignore").map((line) => ({
    isIncluded: line.startsWith("!"),
    path: line.replace(/^!/, ""),
  }));
  const isInContext = (path: string): boolean => {
    const last = rules.findLast((rule) => rule.path === "*" || isWithin(path, rule.path));
    const hasIncludedFiles = rules.some((rule) => rule.isIncluded && isWithin(rule.path, path));
    return path === "" || (last?.isIncluded ?? true) || hasIncludedFiles;
  };

  const context = createDirectory();
  const filter = (source: string) =>
    basename(source) !== "node_modules" && isInContext(relative(ROOT, source));
  cpSync(ROOT, context, { recursive: true, filter });
  return context;
}

const isWithin = (path: string, folder: string): boolean => `${path}/`.startsWith(`${folder}/`);

test(
  "the first stage of the Dockerfile has its inputs, and writes what the last stage copies",
  { tags: ["apt-get", "dpkg-deb"] },
  async () => {
    const [context, stage, image] = [createContext(), createDirectory(), createDirectory()];
    const lines = readLines("Dockerfile");
    const lastStageAt = lines.indexOf("FROM scratch");
    expect(lines[0]).toMatch(/^FROM node:24-\S+ AS build$/);

    for (const line of lines.slice(1, lastStageAt)) {
      const [instruction, ...words] = line.split(" ");
      expect(["WORKDIR", "COPY", "RUN"], line).toContain(instruction);
      if (instruction === "WORKDIR") continue;

      const target = join(stage, words.at(-1) ?? "");
      const script =
        instruction === "COPY"
          ? `cd "${context}"; mkdir -p "${target}"; cp -r ${words.slice(0, -1).join(" ")} "${target}"`
          : `${STAND_INS}\ncd "${stage}"; ${words.join(" ").replaceAll(" /image", ` "${image}"`)}`;
      const variables = [`CHECKOUT=${ROOT}`, `NODE=${AGENT_NODE}`];
      const { code, stderr } = await run(["env", ...variables, "bash", "-ec", script]);
      expect(code, `${line}\n${stderr}`).toBe(0);
    }

    // `npm ci` installs no packages for a workspace whose manifest is copied only later.
    const { workspaces } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as {
      workspaces: string[];
    };
    const installed = JSON.parse(readFileSync(join(stage, "workspaces.json"), "utf8")) as object;
    expect(Object.keys(installed)).toHaveLength(workspaces.length);

    const copied = lines
      .slice(lastStageAt)
      .flatMap((line) => / \/image\/(\w+)/.exec(line)?.[1] ?? []);
    expect(readdirSync(image).toSorted()).toEqual(copied.toSorted());
  },
);
