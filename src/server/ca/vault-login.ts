/**
 * Logins to Vault. The parameters of an auth method are those of its login request, or those of
 * Vault Agent, from which the request is derived (Vault docs: "Auto-auth methods").
 */
import { readUserText } from "../../limits/index.ts";
import { invalid } from "./ca-settings.ts";
import type { LoginContext, Params } from "./vault-cloud-login.ts";

export interface AuthMethod {
  readonly type: string;
  readonly mountPath: string;
  readonly params: Readonly<Record<string, unknown>>;
}

interface Derivation {
  /**
   * Names of parameters, separated by spaces. If any of them is given, the parameters are sent as
   * the login request, and nothing is derived.
   */
  readonly literal: string;
  readonly required: string;
  readonly derive: (params: Params, context: LoginContext) => Promise<object>;
}

const ofCloud =
  (name: "awsLogin" | "azureLogin" | "gcpLogin"): Derivation["derive"] =>
  async (params, context) =>
    (await import("./vault-cloud-login.ts"))[name](params, context);

const DERIVATIONS: ReadonlyMap<string, Derivation> = new Map(
  Object.entries<Derivation>({
    approle: {
      literal: "role_id secret_id",
      required: "role_id_file_path",
      derive: async ({ role_id_file_path = "", secret_id_file_path }, context) => ({
        role_id: await readSecret(context, role_id_file_path),
        secret_id: secret_id_file_path && (await readSecret(context, secret_id_file_path)),
      }),
    },
    jwt: {
      literal: "jwt",
      required: "role path",
      derive: async ({ role, path = "" }, context) => ({
        role,
        jwt: await readSecret(context, path),
      }),
    },
    kubernetes: {
      literal: "jwt",
      required: "role",
      derive: async ({ role, token_path = SERVICE_ACCOUNT_TOKEN }, context) => ({
        role,
        jwt: await readSecret(context, token_path),
      }),
    },
    aws: {
      literal: "identity pkcs7 iam_http_request_method",
      required: "",
      derive: ofCloud("awsLogin"),
    },
    azure: {
      literal: "jwt vm_name vmss_name resource_group_name subscription_id",
      required: "role resource",
      derive: ofCloud("azureLogin"),
    },
    gcp: {
      literal: "jwt",
      required: "role",
      derive: ofCloud("gcpLogin"),
    },
  }),
);
const SERVICE_ACCOUNT_TOKEN = "/var/run/secrets/kubernetes.io/serviceaccount/token";

/** The types whose parameters are always the request, with the one that is part of its path. */
const LITERAL_TYPES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    cert: "",
    cf: "",
    github: "",
    kerberos: "",
    ldap: "username",
    oci: "role",
    okta: "username",
    radius: "username",
    userpass: "username",
  }),
);

const FILE_PARAMS =
  "role_id_file_path secret_id_file_path path token_path filename web_identity_token_file";

/**
 * Checks a new auth method.
 *
 * @throws {RollcallError} `request/refused`
 */
export function requireValidLogin(method: AuthMethod): void {
  const params = textsOf(method);
  const derivation = derivationOf(method);
  const required = words(derivation?.required ?? LITERAL_TYPES.get(method.type) ?? "");
  const missing = required.find((name) => params[name] === undefined);
  if (missing !== undefined) {
    throw invalid(`auth method ${method.type}: missing '${missing}' value`);
  }
}

/**
 * Returns the credentials of the server that a login would use: files, and the identity that a
 * cloud gives its machine.
 */
export function credentialsOf(method: AuthMethod | undefined): readonly string[] {
  if (method === undefined) return [];
  const { type } = method;
  const params = textsOf(method);
  const isDerived = words(DERIVATIONS.get(type)?.literal ?? "").every((name) => !(name in params));
  if (!DERIVATIONS.has(type) || !isDerived) return [];
  const files = words(FILE_PARAMS).flatMap((name) => params[name] ?? []);
  if (type === "kubernetes" && !("token_path" in params)) return [SERVICE_ACCOUNT_TOKEN];
  const hasOwnKeys = type === "aws" && "access_key" in params && "secret_key" in params;
  const usesMachine = ["aws", "azure", "gcp"].includes(type) && !hasOwnKeys;
  return usesMachine ? [...files, `the machine's ${type} identity`] : files;
}

/**
 * Returns the path and the body of a login request.
 *
 * @throws if a credential cannot be read
 */
export async function loginRequest(
  method: AuthMethod,
  context: LoginContext,
): Promise<{ path: string; body: object }> {
  const params = textsOf(method);
  const body = (await derivationOf(method)?.derive(params, context)) ?? method.params;
  const name = params[LITERAL_TYPES.get(method.type) ?? ""];
  return { path: `auth/${method.mountPath}/login${name === undefined ? "" : `/${name}`}`, body };
}

/**
 * Returns the rule by which the login request of an auth method is derived from its parameters.
 *
 * @returns undefined if the parameters are the request
 */
function derivationOf(method: AuthMethod): Derivation | undefined {
  const { type } = method;
  if (LITERAL_TYPES.has(type)) return undefined;
  const derivation = DERIVATIONS.get(type);
  if (derivation === undefined) {
    const types = [...DERIVATIONS.keys(), ...LITERAL_TYPES.keys()].toSorted().join(", ");
    throw invalid(
      `auth method ${JSON.stringify(type)} is not supported: use Token, or one of ${types}`,
    );
  }
  const params = textsOf(method);
  return words(derivation.literal).some((name) => name in params) ? undefined : derivation;
}

const textsOf = ({ params }: AuthMethod): Params =>
  Object.fromEntries(
    Object.entries(params)
      .map(
        ([name, value]) =>
          [name, typeof value === "object" ? "" : String(value as string | number)] as const,
      )
      .filter(([, text]) => text.trim() !== ""),
  );

async function readSecret({ platform }: LoginContext, path: string): Promise<string> {
  return (await readUserText(platform.disk, path)).trim();
}

const words = (text: string): readonly string[] => text.split(/\s+/).filter(Boolean);
