/** In the package, `scripts/makeDist.js` replaces this file with a bundle that contains Effect, and loads much sooner. */
export { main } from "./Distri.ts"
