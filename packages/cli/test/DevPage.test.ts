/** What a real Vite serves behind `distri dev`. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { once } from "node:events"
import * as fs from "node:fs"
import * as http from "node:http"
import { basename, dirname, join } from "node:path"
import { text } from "node:stream/consumers"
import { newFolder } from "../../harness/newFolder.ts"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"

const html = { accept: "text/html" }

/** The page's folder is a link to that of the program. */
const files = {
  "shop/package.json": `{ "type": "module" }`,
  "shop/main.ts": `import { App } from "distri/app"; import { serve } from "distri/serve"
    export const secret = "hidden"
    serve(App.make({ api: [], handlers: [], page: "../link", gateway: { hosts: ["shop.test"] } }))`,
  "shop/vite.config.js": `import "./plugin.js"; export default { build: { outDir: "out" } }`,
  "shop/dist/index.html": "an old build",
  "shop/index.html": `<script type="module" src="./page.ts"></script><link rel=stylesheet href=/plain.css>
    <img srcset="a.png 1x, b.png 2x" style="background: url(./c.png)">
    <a href="/">current</a><a href="dev.p12"></a><a href="shop.backup"></a>`,
  "shop/page.ts": `import "./style.css"; import note from "../shared/note.txt?raw"
    new Worker(new URL("../shared/worker.ts", import.meta.url), { name: note })
    fetch(new URL("./d.png", import.meta.url))`,
  "shop/style.css": `body { background: url("../shared/logo (1).png") }`,
  "shop/plain.css": "body { background: url(../shared/plain.png) }"
}
const assets = ["a.png", "b.png", "c.png", "d.png"]
const shared = [
  "note.txt?import&raw",
  "worker.ts?worker_file&type=classic",
  "logo (1).png",
  "plain.png"
]
const secrets = ["shop/dev.p12", "shop/shop.backup", "shop/users.csv", "shared/other.txt"]

it.live(
  "[DA23] [DA60] [DA61] Vite serves what a build would have, and an old build never shows",
  () =>
    Effect.gen(function* () {
      const { dev, folder, write } = yield* startProject
      const printed = (pattern: RegExp) => Effect.promise(() => dev.printed(pattern))
      const [, url] = yield* printed(/open (http\S+)\n/)
      const get = (path: string, headers = {}) =>
        Effect.promise(async () => {
          const request = http.get(url + encodeURI(path), { headers, agent: false })
          const [response] = await once(request, "response")
          return `${response.statusCode} ${await text(response)}`
        })
      assert.match(yield* get("/", html), /^503 Vite failed[^]*plugin\.js/)
      assert.notInclude(yield* get("/@vite/client", { host: "other.test" }), "plugin.js")
      write("shop/plugin.js", "")
      assert.include(yield* get("/a/deep/path", html), "current")
      yield* printed(/Set Vite's build.outDir to "dist"/)

      const outside = shared.map((name) => `@fs${folder}/shared/${name}`)
      for (const path of [
        "",
        "page.ts",
        "style.css",
        "plain.css",
        "robots.txt",
        ...assets,
        ...outside
      ])
        assert.match(yield* get(`/${path}`), /^200/, path)
      for (const file of [...secrets, "shop/main.ts"])
        for (const path of [`/@fs${folder}/${file}`, `/${basename(file)}`])
          for (const query of ["", "?import&raw", "?worker_file&type=module", ""])
            assert.notInclude(yield* get(path + query), "hidden", path + query)

      assert.match(yield* get("/api/typo", { accept: "*/*" }), /^404/)
      assert.match(yield* get("/missing.png", html), /^404/)
      for (const path of ["/", "/@vite/client"]) {
        assert.match(yield* get(path, { host: "shop.test" }), /^200/)
        assert.match(yield* get(path, { host: "other.test" }), /^4/)
      }
    }).pipe(Effect.scoped)
)

const startProject = Effect.gen(function* () {
  const folder = fs.realpathSync(yield* newFolder)
  const cwd = join(folder, "shop")
  const write = (file: string, content: string) => {
    fs.mkdirSync(dirname(join(folder, file)), { recursive: true })
    fs.writeFileSync(join(folder, file), content)
  }
  for (const [file, content] of Object.entries(files)) write(file, content)
  for (const name of [...assets, "public/robots.txt"]) write(`shop/${name}`, "1")
  for (const name of shared) write(`shared/${name.split("?")[0]}`, "1")
  for (const file of secrets) write(file, "hidden")
  fs.symlinkSync(cwd, join(folder, "link"))
  fs.mkdirSync(join(cwd, "node_modules"))
  const packages = join(import.meta.dirname, "../../../examples/starter/node_modules")
  for (const name of ["distri", "effect", "vite"])
    fs.symlinkSync(join(packages, name), join(cwd, "node_modules", name))
  const anyPorts = ["dashboard", "address", "listen"].map((flag) => `--${flag}=127.0.0.1:0`)
  const args = [join(import.meta.dirname, "../src/bin.ts"), "dev", ...anyPorts]
  const options = { cwd, env: process.env, stopSignal: "SIGTERM" } as const
  return { dev: yield* ProgramProcess.startCommand(process.execPath, args, options), folder, write }
})
