export { expandAddressTemplate } from "./expand-address-template.ts";
