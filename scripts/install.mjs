/**
 * Installs the npm packages and the Node of the executable, unless they are up to date. Other
 * scripts import this file for that effect.
 *
 *     node scripts/install.mjs
 */
import { installPackages } from "./build/install-packages.mjs";
import { installCheckoutNode } from "./build/node-programs.mjs";
import { ROOT } from "./run-program.mjs";

await installPackages(ROOT);
installCheckoutNode();
