/**
 * Requests to the APIs of cloud providers, with the credentials of this machine. Auto-join, backups
 * in a bucket and logins to Vault load this module at their first use.
 */
export type { BytesResponse } from "../index.ts";
export { parseArguments, type Arguments } from "./arguments.ts";
export { AwsCredentialCache } from "./aws-credential-cache.ts";
export { findAwsCredentials } from "./aws-credentials.ts";
export { findOwnAwsRegion } from "./aws-metadata.ts";
export {
  awsEndpoint,
  configuredEndpoint,
  isAwsSettingOn,
  openAws,
  profileIn,
  regionOfEnvironment,
  type Aws,
} from "./aws-settings.ts";
export { signAwsRequest, type AwsCredentials } from "./aws-signature.ts";
export {
  argumentOr,
  bearer,
  flagOf,
  FORM,
  formBody,
  homePath,
  listAt,
  parseJson,
  readDefaultFile,
  readPages,
  readText,
  refuseVariables,
  request,
  requestJson,
  requestMetadata,
  requestOnce,
  requiredAt,
  textAt,
  TOLERANT,
  valueAt,
  withQuery,
  type Cloud,
  type FindAddresses,
} from "./cloud.ts";
export { findGoogleToken, readGceMetadata } from "./gce-credentials.ts";
export { CloudError, responseError, withRetries } from "./retries.ts";
export { elementsAt, parseXml, xmlText, xmlTexts, type XmlElement } from "./xml.ts";
