/** Repeats five headline rows in the READMEs. */
import { required } from "../../scripts/required.ts";
import type { Results } from "../harness/results.ts";
import { markdownTable } from "./comparison.ts";
import { HEADLINE_HEAD, HEADLINE_ROWS, headlineLines } from "./results-page.ts";

const CHINESE_TITLES: Readonly<Record<string, string>> = {
  "dns-a": "单台服务器的 DNS 查询",
  "secure-write-64": "经客户端 agent 的持久化写入，启用 TLS 和 ACL",
  "mix-service-p50": "所有监听者看到服务变更的时间，中位数",
  failover: "leader 崩溃后写入暂停的时间",
  "mix-cpu": "刚启动的小型集群在日常负载下的 CPU 占用",
};
const ENGLISH_TITLES = Object.fromEntries(
  Object.keys(CHINESE_TITLES).map((id) => [id, required(HEADLINE_ROWS[id], `the row ${id}`)]),
);

export const READMES = [
  { path: "README.md", head: HEADLINE_HEAD, titles: ENGLISH_TITLES },
  {
    path: "README.zh-CN.md",
    head: ["指标", "与 Consul 之比", "Rollcall", "Consul", "单位"],
    titles: CHINESE_TITLES,
  },
];

export function readmePage(results: Results, readme: (typeof READMES)[number], markdown: string) {
  const table = markdownTable([readme.head, ...headlineLines(results, readme.titles)]);
  return markdown.replace(
    /(?<=<!-- generated: figures -->\n).*?(?=<!-- end -->)/s,
    () => `\n${table}\n\n`,
  );
}
