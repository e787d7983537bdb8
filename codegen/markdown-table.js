export function markdownTable(titles, rows) {
    const line = (cells) => `| ${cells.map((cell) => cell.replaceAll("|", String.raw `\|`).replaceAll("\n", " ")).join(" | ")} |`;
    return [line(titles), line(titles.map(() => "---")), ...rows.map(line)].join("\n");
}
//# sourceMappingURL=markdown-table.js.map