export { bytesOf, contentOf, der, readDer, TAG, type DerValue } from "./der.ts";
