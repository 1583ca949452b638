/** Serves the files of the page. They hold no data, so they need no login. */
import type { Route } from "@distri/gateway/Http"
import * as Effect from "effect/Effect"
import { readdir, readFile } from "node:fs/promises"
import { stripTypeScriptTypes } from "node:module"

const staticFolder = new URL("../../../static/", import.meta.url)
const scriptFolder = new URL("../../page/", import.meta.url)

/** Trusted Types stop scripts from inserting strings as HTML, which prevents DOM-based XSS (DA5). */
const headers = {
  "content-security-policy":
    "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
}

/** The scripts are TypeScript in this repository, and JavaScript in an installed package. */
const readAsset = async (file: URL) => {
  const text = await readFile(file, "utf8")
  return file.pathname.endsWith(".ts") ? stripTypeScriptTypes(text) : text
}

const route = (path: string, subtype: string, file: URL) =>
  Effect.map(Effect.cached(Effect.promise(() => readAsset(file))), (cachedRead): Route => ({
    method: "GET",
    path,
    handle: (exchange) =>
      // The read is cached for all requests, so a client that disconnects must not interrupt it.
      Effect.flatMap(Effect.uninterruptible(cachedRead), (body) =>
        exchange.send(200, `text/${subtype}; charset=utf-8`, body, headers)
      )
  }))

export const assetRoutes = Effect.gen(function* () {
  // The pattern leaves out declarations and source maps.
  const scripts = (yield* Effect.promise(() => readdir(scriptFolder))).filter((name) =>
    /^\w+\.[jt]s$/.test(name)
  )
  return yield* Effect.all([
    route("/", "html", new URL("index.html", staticFolder)),
    ...["style.css", "sections.css"].map((name) =>
      route(`/${name}`, "css", new URL(name, staticFolder))
    ),
    // `index.html` loads `main.js`, so `main.ts` is served under that name.
    ...scripts.map((name) =>
      route(`/${name === "main.ts" ? "main.js" : name}`, "javascript", new URL(name, scriptFolder))
    )
  ])
})
