/** Gives each command that reads a file the same document in the forms in which people save it. */
import { describe, expect, test } from "vitest";
import { SAVED_FORMS, utf16 } from "../../limits/user-files.testkit.ts";
import { initCluster } from "../secure/testkit.ts";
import { runScripted } from "../testkit.ts";
import { PEM_READERS, TEXT_READERS, type FileReader } from "./user-files.testkit.ts";

const SCRIPTS = ["Zürich", "Москва", "東京", "القاهرة", "𠮷田"];

/** Removes the spaces at line breaks, because some commands send a document as it was typed. */
const withoutLayout = (body: string): string => body.replaceAll(/\s*\n\s*|(?: |\\t|\\r)*\\n/g, "");

async function run({ line, path, files }: FileReader, bytes: Buffer) {
  const content = bytes.toString("latin1");
  const { exitCode, stdout, stderr, requests, headers } = await runScripted({
    args: line.split(" "),
    ...(path === "-" ? { stdin: content } : { files: { ...files, [path]: content } }),
  });
  const sent = requests.map(({ request, body }, i) => {
    const text = withoutLayout(Buffer.from(body, "latin1").toString());
    return `${decodeURIComponent(request)} ${String(headers[i]?.["x-consul-token"])} ${text}`;
  });
  return { exitCode, stdout, stderr, sent };
}

const nameOf = ({ path }: FileReader): string => (path === "-" ? "standard input" : path);

describe.each([...TEXT_READERS, ...PEM_READERS])("$line reads $path", (reader) => {
  test("in each ordinary form", async () => {
    const clean = await run(reader, Buffer.from(reader.text));
    if (reader.line.startsWith("validate")) expect(clean.exitCode).toBe(0);
    else expect(clean.sent).not.toEqual([]);

    for (const [form, save] of SAVED_FORMS) {
      expect(await run(reader, save(reader.text)), form).toEqual(clean);
    }
  });
});

describe.each(TEXT_READERS)("$line", (reader) => {
  test("refuses Windows-1252 with the file, the line and the remedy", async () => {
    const text = reader.text.includes("ü") ? reader.text : `${reader.text}ü`;
    const line = text.split("\n").findIndex((one) => one.includes("ü")) + 1;
    const { exitCode, stderr, sent } = await run(reader, Buffer.from(text, "latin1"));
    expect(stderr).toContain(
      `${nameOf(reader)}, line ${line}: not valid UTF-8. Save the file as UTF-8`,
    );
    expect({ exitCode, sent }).toEqual({ exitCode: 1, sent: [] });
  });
});

const SENDING_TEXT = TEXT_READERS.filter(
  ({ line, text }) => !line.startsWith("validate") && text.includes('"Zürich"'),
);

test.each(SENDING_TEXT)("$line sends text in other scripts unchanged", async (reader) => {
  for (const word of SCRIPTS) {
    const { sent } = await run(reader, utf16(reader.text.replace("Zürich", word)));
    expect(sent.join()).toContain(word);
  }
});

test.each(PEM_READERS)("$line ignores a Latin-1 comment in $path", async (reader) => {
  const commented = Buffer.from(`# Zürich\n${reader.text}`, "latin1");
  expect(await run(reader, commented)).toEqual(await run(reader, Buffer.from(reader.text)));
});

test.each(["@a", "-"])("kv put %s sends a value byte for byte", async (data) => {
  for (const value of ["\xef\xbb\xbfa\r\n", "\xff\xfea\0", "Z\xfcrich"]) {
    const input = { files: { a: value }, stdin: value };
    const { requests } = await runScripted({ args: ["kv", "put", "key", data], ...input });
    expect(requests).toEqual([{ request: "PUT /v1/kv/key", body: value }]);
  }
});

test.each(["kv get -token-file=a key", "acl set-agent-token default @a"])(
  "%s refuses a file that has more than the secret",
  async (line) => {
    const output = "AccessorID:  1111\nSecretID:    2222\n";
    const withoutMark = Buffer.from("2222", "utf16le").toString("latin1");
    for (const a of [output, withoutMark]) {
      const { stderr, requests } = await runScripted({ args: line.split(" "), files: { a } });
      expect(stderr).toMatch(/\ba must contain only the secret/);
      expect(stderr).not.toContain("2222");
      expect(requests).toEqual([]);
    }
  },
);

test("the files of the secure directory can be saved in each encoding", async () => {
  const { platform, secure, readAll } = await initCluster("10.0.0.1");
  const files = Object.entries(await readAll());
  const clean = await secure("export", "server-1");
  expect(clean.exitCode).toBe(0);

  for (const [form, save] of SAVED_FORMS.slice(0, 3)) {
    for (const [path, text] of files) await platform.disk.replace(path, save(text));
    expect(await secure("export", "server-1"), form).toEqual(clean);
  }
});
