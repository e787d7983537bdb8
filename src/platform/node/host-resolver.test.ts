import { expect, test } from "vitest";
import { searchList } from "./host-resolver.ts";
import { parseHosts, parseNsswitch, parseResolvConf } from "./resolver-files.ts";

test.each([
  ["db", "search a.test b.test", "db.a.test db.b.test db"],
  ["db.x", "search a.test", "db.x db.x.a.test"],
  ["db.x", "search a.test\noptions edns0 ndots:5", "db.x.a.test db.x"],
  ["db.", "search a.test", "db"],
  ["db", "search a.test\ndomain b.test # old", "db.b.test db"],
  ["db", "search .", "db.machine.test db"],
  ["10.1", "search a.test", ""],
  ["db", "search onion a.test.", "db.a.test db"],
  ["db", "; search a.test", "db.machine.test db"],
])("%s with the resolv.conf %j is queried as: %s", (host, text, names) => {
  expect(searchList(host, parseResolvConf(text, "n1.machine.test")).join(" ")).toBe(names);
});

test.each([
  ["", 5, 2],
  ["options timeout:1\noptions attempts:3", 1, 3],
  ["options timeout:99999999999 attempts:x", 30, 2],
])("the resolv.conf %j has a timeout of %i s, and %i attempts", (text, timeoutS, attempts) => {
  expect(parseResolvConf(text, "n1")).toMatchObject({ search: [], ndots: 1, timeoutS, attempts });
});

test.each([
  ["", "files dns"],
  ["# hosts: dns\nhosts: files", "files"],
  ["hosts: dns [NOTFOUND=return] files # dns", "dns files"],
  ["hosts: files resolve [!UNAVAIL=return] myhostname", "files dns"],
])("the nsswitch.conf %j has the sources: %s", (text, sources) => {
  expect(parseNsswitch(text).join(" ")).toBe(sources);
});

test("a hosts file gives each name all its addresses", () => {
  const text =
    "127.0.0.1\tlocalhost DB. # web\r\n::1 localhost\n#10.0.0.1 old\nnone x\n::1 localhost";
  expect(Object.fromEntries(parseHosts(text))).toEqual({
    localhost: ["127.0.0.1", "::1"],
    db: ["127.0.0.1"],
  });
});
