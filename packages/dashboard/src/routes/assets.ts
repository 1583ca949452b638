/**
 * Serves the files of the page. They hold no data, so they need no login.
 *
 * They come from a module and not from the disk, so that a bundler includes them.
 */
import type { Route } from "@distri/gateway/Http"
import { assets } from "./assets.generated.ts"

/** Trusted Types stop scripts from inserting strings as HTML, which prevents DOM-based XSS (DA5). */
const headers = {
  "content-security-policy":
    "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
}

export const assetRoutes = assets.map(({ path, text, type }): Route => ({
  method: "GET",
  path,
  handle: (exchange) => exchange.send(200, `${type}; charset=utf-8`, text, headers)
}))
