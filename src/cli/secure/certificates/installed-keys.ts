/** Records which certificates a machine has, so that a CA rotation cuts off none. */
import { publicKeyId } from "../../../tls/index.ts";
import { parseCertificates, type RecordChange } from "../directory/index.ts";

/**
 * Returns the change to apply once the agent of a machine runs with these files.
 *
 * @param name the path of the machine's directory
 */
export const recordInstalledKeys =
  (name: string, files: ReadonlyMap<string, string>): RecordChange =>
  ({ installedKeys }) => {
    const pem = `${files.get("tls/ca.pem") ?? ""}${files.get("tls/certificate.pem") ?? ""}`;
    return { installedKeys: { ...installedKeys, [name]: parseCertificates(pem).map(publicKeyId) } };
  };
