/** Follows guides on the shop's cluster, each command with only the token that its guide names. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { blocksOf, outputMatches, type Block } from "../../docs/page-blocks.ts";
import { readGuide } from "../../docs/read-guide.ts";
import { parseTokenTable } from "../../docs/secure-guide.ts";
import { eventually } from "../../harness/index.ts";
import type { ShopCluster } from "./shop-cluster.ts";

type Command = Extract<Block, { kind: "command" }>;

/** A row of the table "Token for | Needs". */
interface GuideToken {
  /** Parts of the commands that get this token. */
  readonly uses: readonly string[];
  readonly secret: string;
}

/** Only these commands are repeated, because an app needs time to start. */
const READ = /^rollcall health /;

export class GuideReader {
  readonly text: string;
  readonly #cluster: ShopCluster;
  readonly #tokens: readonly GuideToken[];
  readonly #commands: Command[];

  private constructor(cluster: ShopCluster, text: string, tokens: readonly GuideToken[]) {
    this.text = text;
    this.#cluster = cluster;
    this.#tokens = tokens;
    this.#commands = blocksOf(text.replaceAll(/```ini\n.*?```/gs, "")).flatMap((block) => {
      if (block.kind === "file") {
        writeFileSync(join(cluster.machines.box.home, block.name), block.text);
      }
      return block.kind === "command" ? [block] : [];
    });
  }

  /**
   * Creates the tokens and the files of a page, such as `docs/services/deploy.md`.
   *
   * @param heading selects one section of the page
   */
  static async open(cluster: ShopCluster, page: string, heading?: string): Promise<GuideReader> {
    const text = readGuide(`../${page.replace(/\.md$/, "")}`, heading);
    const tokens: GuideToken[] = [];
    for (const [uses = [], rules = []] of parseTokenTable(text)) {
      const name = [page, heading, tokens.length].join("-").replaceAll(/\W/g, "-");
      const secret = await cluster.operate(`
        rollcall acl policy create -name=${name} -rules='${rules.join("\n")}' >/dev/null
        rollcall acl token create -policy-name=${name} -format=json | jq -r .SecretID`);
      tokens.push({ uses, secret });
    }
    return new GuideReader(cluster, text, tokens);
  }

  /**
   * Runs the next commands, up to and including the first one that contains `part`.
   *
   * @param exitCode of that last command; the others must succeed
   * @returns the output of the last command
   */
  async followTo(part: string, exitCode = 0): Promise<string> {
    for (;;) {
      const next = this.#commands.shift();
      if (next === undefined) throw new Error(`the guide has no further command with: ${part}`);
      if (next.command.includes(part)) return this.#run(next, exitCode);
      await this.#run(next, 0);
    }
  }

  /** Runs the remaining commands. */
  async finish(): Promise<void> {
    for (const command of this.#commands.splice(0)) await this.#run(command, 0);
  }

  async #run({ command, output, order }: Command, exitCode: number): Promise<string> {
    const token = this.#tokens.find(({ uses }) => uses.some((use) => command.includes(use)));
    const script = `exec 2>&1; . secure/operator/environment.sh
      unset CONSUL_HTTP_TOKEN_FILE; export CONSUL_HTTP_TOKEN=${token?.secret ?? ""}
      ${command}`;
    const run = () => this.#cluster.machines.box.run(script);
    const isAsShown = ({ stdout }: { stdout: string }) =>
      outputMatches(stdout, { expected: output, order });

    const result = await (READ.test(command) ? eventually(command, run, isAsShown) : run());
    const transcript = `$ ${command}\n${result.stdout}`;
    console.log(transcript);
    expect(result.code, transcript).toBe(exitCode);
    expect(isAsShown(result), transcript).toBe(true);
    return result.stdout;
  }
}
