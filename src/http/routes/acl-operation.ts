/** The common parts of the ACL endpoints. */
import { reasonOf, RollcallError } from "../../errors/index.ts";
import { bool, type Static, type TSchema } from "../../model/index.ts";
import type { Conditional, QueryMeta } from "../../rpc/index.ts";
import { CAS_PARAMETERS, CAS_RESPONSES, withCas } from "../check-and-set.ts";
import {
  DC_PARAMETERS,
  READ_PARAMETERS,
  requireParameter,
  writeOptions,
  type WriteOptions,
} from "../query-options.ts";
import { indexHeaders } from "../read.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import type { Audit, Operation } from "../route.ts";

export const ACL_TAG = "ACL";

/** Declares an operation that fails while access control is disabled. */
export function aclOperation(operation: Omit<Operation, "query"> & Partial<Operation>): Operation {
  return {
    query: DC_PARAMETERS,
    ...operation,
    responses: { ...operation.responses, 401: { description: "Access control is disabled" } },
    handle: (request) => {
      if (!request.config.acl.enabled) {
        throw new RollcallError("feature/disabled", "ACL support disabled");
      }
      return operation.handle(request);
    },
  };
}

/** Declares an ACL operation that is a blocking query. */
export const aclQuery: typeof aclOperation = (operation) =>
  aclOperation({ query: READ_PARAMETERS, responseHeaders: "index", ...operation });

/** A clone or a login has the new token in its result. */
export const auditToken: Audit = ({ pathParameter, body, result: { AccessorID } }) => {
  const id = pathParameter.replace(/\/clone$/, "") || AccessorID;
  return [
    { kind: "token", id },
    AccessorID && AccessorID !== id && { kind: "token", id: AccessorID },
    body.AuthMethod && { kind: "auth-method", name: body.AuthMethod },
  ];
};

/** Returns the error for an ACL record that does not exist. */
export function aclNotFound(
  request: HttpRequest,
  meta: QueryMeta,
  noun: "token" | "policy" | "role" | "auth method" | "binding rule",
): RollcallError {
  request.errorHeaders = indexHeaders(meta);
  if (noun === "token") {
    return new RollcallError("request/forbidden", "token does not exist: ACL not found");
  }
  return new RollcallError("request/not-found", `Requested ${noun} does not exist: ACL not found`);
}

/** Responds to the deletion of an ACL record, which may not have existed. */
export async function respondDeleted(
  noun: string,
  deletion: Promise<unknown>,
): Promise<HttpResponse> {
  try {
    await deletion;
  } catch (error) {
    if (reasonOf(error) !== "acl-record-missing") throw error;
    throw new RollcallError("request/not-found", `Cannot find ${noun} to delete`);
  }
  return respond(doneBody(true));
}

export const doneBody = jsonBody(bool());
export const DONE = { 200: { description: "Always true", schema: bool() } };

export const DELETED = { ...DONE, 404: { description: "Unknown record" } };

export interface WritableRecord<T extends TSchema, K extends string> {
  readonly schema: T;
  /** The field whose value is in the path. */
  readonly key: K;
  /** Names of the record in error texts: "Policy", "policy". */
  readonly title: string;
  readonly noun: string;
  readonly set: (
    request: HttpRequest,
    args: WriteOptions & Conditional & { readonly record: Static<T> },
  ) => Promise<Static<T>>;
  readonly remove: (
    request: HttpRequest,
    args: WriteOptions & { readonly key: string },
  ) => Promise<unknown>;
}

/** Returns the operations that create, update and delete records of a type. */
export function writeOperations<K extends string, T extends TSchema>(
  definition: Static<T> extends Readonly<Record<K, string>> ? WritableRecord<T, K> : never,
): Readonly<Record<"create" | "update" | "remove", Operation>> {
  const { schema, key, title, noun, set, remove } = definition;
  const body = jsonBody(schema);
  const readBody = jsonBodyReader(schema, {
    unknown: "refuse",
    errorPrefix: `${title} decoding failed: `,
  });
  const mismatch = `${title} ${key} in URL and payload do not match`;
  const keyOf = (request: HttpRequest): string =>
    requireParameter(request, `Missing ${noun} ${key === "Name" ? "name" : key}`);
  const written = {
    requestBody: { description: `The ${noun}`, schema },
    responses: { 200: { description: `The stored ${noun}`, schema } },
  };

  const replaced = {
    ...written,
    query: { ...DC_PARAMETERS, ...CAS_PARAMETERS },
    responses: { ...written.responses, ...CAS_RESPONSES },
  };

  const respondWith = async (request: HttpRequest, given: Static<T>) => {
    const [record, condition] = withCas(request, given as Static<T> & { ModifyIndex: number });
    return respond(body(await set(request, { ...writeOptions(request), ...condition, record })));
  };
  const create = async (request: HttpRequest): Promise<HttpResponse> => {
    const record = await readBody(request);
    if (key === "ID" && (record as Readonly<Record<K, string>>)[key] !== "") {
      throw badRequest(
        title === "Policy" ? "Cannot specify the ID when creating a new policy" : mismatch,
      );
    }
    return respondWith(request, record);
  };

  return {
    create: aclOperation({
      // Creating a record with the name of an existing one replaces it.
      ...(key === "Name" ? replaced : written),
      summary: `Create ${articleOf(noun)} ${noun}`,
      permission: "by-server",
      handle: create,
    }),
    update: aclOperation({
      ...replaced,
      summary: `Update ${articleOf(noun)} ${noun}`,
      permission: "by-server",
      handle: async (request) => {
        const named = request.pathParameter;
        if (named === "") return create(request);
        const record = (await readBody(request)) as Readonly<Record<K, string>>;
        if (record[key] !== "" && record[key] !== named) {
          throw badRequest(mismatch);
        }
        return respondWith(request, { ...record, [key]: named } as Static<T>);
      },
    }),
    remove: aclOperation({
      summary: `Delete ${articleOf(noun)} ${noun}`,
      permission: "by-server",
      responses: DELETED,
      handle: (request) =>
        respondDeleted(noun, remove(request, { ...writeOptions(request), key: keyOf(request) })),
    }),
  };
}

const articleOf = (noun: string): string => (/^[aeiou]/.test(noun) ? "an" : "a");
