/**
 * Makes the files of this folder import the packages of the checkout `BENCH_CHECKOUT`, so that one program of a node
 * runs on any release. Node.js loads it first, by `--import`.
 */
import { registerHooks } from "node:module"
import { checkoutUrl } from "./checkout.ts"

const folder = new URL(".", import.meta.url).href
/** It depends on all packages. */
const parentURL = checkoutUrl("packages/distri/index.ts").href

registerHooks({
  resolve: (specifier, context, next) => {
    const isOwnPackage =
      context.parentURL?.startsWith(folder) && /^(@distri|effect)\b/.test(specifier)
    return next(specifier, isOwnPackage ? { ...context, parentURL } : context)
  }
})
