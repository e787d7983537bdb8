/** ACL tokens: their paths in the HTTP API, and their text. */
import { formatTime } from "../../encoding/go/index.ts";
import {
  AclToken,
  AclTokenListStub,
  ANONYMOUS_ACCESSOR_ID,
  bytes,
  int,
  omitEmpty,
  struct,
  text,
  type Static,
} from "../../model/index.ts";
import { formatLinks } from "./permission-links.ts";
import { defineKind } from "./record-kind.ts";
import { formatField, formatMetadata, toText } from "./record-output.ts";

const INDEXES = { CreateIndex: int(), ModifyIndex: int() };
const Hash = omitEmpty(bytes());
const { Rules, ...TOKEN } = AclToken.properties;
const { AccessorID, SecretID: _secret, Legacy: _legacy, ...STUB } = AclTokenListStub.properties;
/**
 * A token, with its fields in the order of Consul's Go client, because -format=json prints them in
 * that order.
 */
export const Token = struct("ACLToken", { ...INDEXES, ...TOKEN, Hash, Rules });
const TokenEntry = struct("ACLTokenListEntry", {
  ...INDEXES,
  AccessorID,
  SecretID: text(),
  ...STUB,
  Hash,
});
export type Token = Static<typeof Token>;

/** Formats like Go's Time.String, in the time zone of the server. */
function formatGoTime(time: Token["CreateTime"]): string {
  const [, date = "", clock = "", offset = ""] =
    /^(.*)T([\d:.]*)(.*)$/.exec(formatTime(time)) ?? [];
  const zone = offset.replace(":", "");
  return `${date} ${clock} ${zone === "Z" ? "+0000 UTC" : `${zone} ${zone}`}`;
}

const LABEL_COLUMNS = 18;
const field = (label: string, value: string | boolean): string =>
  formatField(label, value, LABEL_COLUMNS);

type Common = Pick<Token, keyof Token & keyof Static<typeof TokenEntry>>;

/** Returns the lines before the links. */
export const formatTokenHead = (token: Common, withMetadata: boolean): readonly string[] => [
  field("AccessorID", token.AccessorID),
  field("SecretID", token.SecretID),
  field("Description", token.Description),
  field("Local", token.Local),
  ...(token.AuthMethod === "" ? [] : [field("Auth Method", `${token.AuthMethod} (Namespace: )`)]),
  field("Create Time", formatGoTime(token.CreateTime)),
  ...(token.ExpirationTime === null
    ? []
    : [field("Expiration Time", formatGoTime(token.ExpirationTime))]),
  ...(withMetadata ? formatMetadata(token, LABEL_COLUMNS) : []),
];

export const formatListedToken = (
  token: Static<typeof TokenEntry>,
  withMetadata: boolean,
  lastUse?: string,
): string =>
  toText([
    ...formatTokenHead(token, withMetadata),
    ...(lastUse === undefined ? [] : [field("Last Use", lastUse)]),
    ...formatLinks(token),
  ]);

const USE_ACCESSOR_ID = "Use the -accessor-id parameter to specify token by Accessor ID";

export const tokenKind = defineKind({
  name: "token",
  list: (api, query) => api.call("GET /v1/acl/tokens", { query }),
  read: (api, path, query) => api.call("GET /v1/acl/token/:accessor", { path, query }),
  create: (api, body) => api.call("PUT /v1/acl/token", { body }),
  update: (api, path, body, query) =>
    api.call("PUT /v1/acl/token/:accessor", { path, body, query }),
  remove: (api, path) => api.call("DELETE /v1/acl/token/:accessor", { path }),
  schema: Token,
  entry: TokenEntry,
  aliases: { anonymous: ANONYMOUS_ACCESSOR_ID },
  selectors: ["accessor-id", "id"],
  deprecatedId: {
    read: USE_ACCESSOR_ID,
    update: USE_ACCESSOR_ID,
    delete: `${USE_ACCESSOR_ID}.`,
  },
  missing: {
    read: "Must specify the -accessor-id parameter",
    update: "Cannot update a token without specifying the -accessor-id parameter",
    delete: "Must specify the -accessor-id parameter",
  },
  idOf: ({ AccessorID }) => AccessorID,
  format: (token, withMetadata) =>
    toText([
      ...formatTokenHead(token, withMetadata),
      ...formatLinks(token),
      ...(token.Rules === "" ? [] : ["Rules:", token.Rules]),
    ]),
  formatList: (tokens, withMetadata) =>
    tokens.map((token) => formatListedToken(token, withMetadata)).join("\n"),
});
