/** ACL roles: their paths in the HTTP API, and their text. */
import { AclRole } from "../../model/index.ts";
import { formatLinks } from "./permission-links.ts";
import { defineKind } from "./record-kind.ts";
import { formatField, formatMetadata, indent, toText } from "./record-output.ts";

const formatDetails = (role: AclRole, withMetadata: boolean): readonly string[] => [
  formatField("Description", role.Description),
  ...(withMetadata ? formatMetadata(role) : []),
  ...formatLinks(role),
];

export const roleKind = defineKind({
  name: "role",
  list: (api, query) => api.call("GET /v1/acl/roles", { query }),
  read: (api, path, query) => api.callIfFound("GET /v1/acl/role/:role", { path, query }),
  readByName: (api, path, query) => api.callIfFound("GET /v1/acl/role/name/:name", { path, query }),
  create: (api, body) => api.call("PUT /v1/acl/role", { body }),
  update: (api, path, body, query) => api.call("PUT /v1/acl/role/:role", { path, body, query }),
  remove: (api, path) => api.call("DELETE /v1/acl/role/:role", { path }),
  schema: AclRole,
  entry: AclRole,
  selectors: ["id", "name"],
  missing: {
    read: "Must specify either the -id or -name parameters",
    update: "Cannot update a role without specifying the -id parameter",
    delete: "Must specify the -id or -name parameters",
  },
  idOf: ({ ID }) => ID,
  nameOf: ({ Name }) => Name,
  format: (role, withMetadata) =>
    toText([
      formatField("ID", role.ID),
      formatField("Name", role.Name),
      ...formatDetails(role, withMetadata),
    ]),
  formatList: (roles, withMetadata) =>
    toText(
      roles.flatMap((role) => [
        `${role.Name}:`,
        ...indent([formatField("ID", role.ID), ...formatDetails(role, withMetadata)]),
      ]),
    ),
});
