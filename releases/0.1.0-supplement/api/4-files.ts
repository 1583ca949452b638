// The option `files` of the gateway: a page with its own paths, beside routes and a login.
import { Gateway } from "distri/gateway"
import { Effect, Layer } from "effect"
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as path from "node:path"
import { Api, app } from "../../2026-12-27/api/shop.ts"
import { freeAddresses, has, listen, run, temporary } from "../../2026-12-27/api/support.ts"

const file = temporary()
const [page, script] = ["<!doctype html><title>Grüße</title>", "console.log(1)\n".repeat(1000)]
const contents = { "page/index.html": page, "page/assets/main.js": script, "page/hello": "a file", "page/.well-known/security.txt": "public", "page/.env": "hidden", "page/.git/config.txt": "hidden", "outside.txt": "hidden" }
for (const [name, text] of Object.entries(contents)) {
  fs.mkdirSync(path.dirname(file(name)), { recursive: true })
  fs.writeFileSync(file(name), text)
}
const [gateway = ""] = await freeAddresses(1)

const check = async () => {
  const get = async (path: string, headers: Record<string, string> = {}) => {
    const response = await fetch(`http://${gateway}${path}`, { headers })
    return { status: response.status, type: response.headers.get("content-type"), encoding: response.headers.get("content-encoding"), text: await response.text() }
  }
  const browser = { accept: "text/html,*/*;q=0.8" }
  for (const path of ["/", "/index.html", "/articles/7"]) has(await get(path, browser), { status: 200, type: /^text\/html/, text: page }, path)
  has(await get("/assets/main.js", { "accept-encoding": "gzip" }), { status: 200, type: /javascript/, encoding: "gzip", text: script })
  has(await get("/assets/main.js", { "accept-encoding": "identity" }), { status: 200, encoding: null, text: script })
  has(await get("/assets/gone.js", browser), { status: 404 })
  has(await get("/.well-known/security.txt"), { status: 200, text: "public" })
  for (const path of ["/.env", "/%2eenv", "/.git/config.txt", "/..%2foutside.txt"]) assert.notEqual((await get(path)).text, "hidden", path)
  // A route wins over a file, and keeps its login.
  has(await get("/hello"), { status: 200, text: '"Welcome"' })
  has(await fetch(`http://${gateway}/ping`, { method: "POST" }), { status: 401 })
}
const Http = Gateway.layer({ listen: gateway, services: Api, files: file("page"), authenticate: () => Effect.succeed(undefined) })
await run(Effect.andThen(Layer.build(Layer.provide(Http, app({ listen }))), Effect.promise(check)))
console.log("ok files: a page, its own paths, gzip, hidden names")
