export { bytesOf, contentOf, der, objectId, readDer, TAG, type DerValue } from "./der.ts";
