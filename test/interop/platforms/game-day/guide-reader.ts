/** Follows guides on the shop's cluster, each command with only the permissions that it needs. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { blocksOf, outputMatches, type Block } from "../../docs/page-blocks.ts";
import { ALL_RULES, rulesFor } from "../../docs/permissions.ts";
import { readGuide } from "../../docs/read-guide.ts";
import { eventually } from "../../harness/index.ts";
import type { ShopCluster } from "./shop-cluster.ts";

type Command = Extract<Block, { kind: "command" }>;

/** Only these commands are repeated, because an app needs time to start. */
const READ = /^rollcall health /;

export class GuideReader {
  readonly text: string;
  readonly #cluster: ShopCluster;
  readonly #commands: Command[];
  /** The secret of a token for each set of rules. */
  readonly #secrets = new Map([["", ""]]);

  /**
   * Creates the files of a page, such as `docs/services/deploy.md`.
   *
   * @param heading selects one section of the page
   */
  constructor(cluster: ShopCluster, page: string, heading?: string) {
    const text = readGuide(`../${page.replace(/\.md$/, "")}`, heading);
    this.text = text;
    this.#cluster = cluster;
    this.#commands = blocksOf(text.replaceAll(/```ini\n.*?```/gs, "")).flatMap((block) => {
      if (block.kind === "file") {
        writeFileSync(join(cluster.machines.box.home, block.name), block.text);
      }
      return block.kind === "command" ? [block] : [];
    });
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

  /** Returns the lines that replace the operator's token with one for this command. */
  async #selectToken(command: string): Promise<string> {
    // A policy can't restore a value that was replaced before it, so all of them come first.
    for (const one of [command, ...this.#commands.map((later) => later.command)]) {
      await this.#createToken(rulesFor(one, []));
    }
    const secret = this.#secrets.get(rulesFor(command, []));
    return secret === undefined
      ? ""
      : `unset CONSUL_HTTP_TOKEN_FILE; export CONSUL_HTTP_TOKEN=${secret}`;
  }

  async #createToken(rules: string): Promise<void> {
    if (rules === ALL_RULES || this.#secrets.has(rules)) return;
    const name = `guide-${crypto.randomUUID()}`;
    const secret = await this.#cluster.operate(`
      rollcall acl policy create -name=${name} -rules='${rules}' >/dev/null
      rollcall acl token create -policy-name=${name} -format=json | jq -r .SecretID`);
    this.#secrets.set(rules, secret);
  }

  async #run({ command, output, order }: Command, exitCode: number): Promise<string> {
    const script = `exec 2>&1; . secure/operator/environment.sh
      ${await this.#selectToken(command)}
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
