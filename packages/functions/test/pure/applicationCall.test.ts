import { assert, it } from "@effect/vitest"
import { findApplicationCall } from "../../src/pure/applicationCall.ts"

const modules = "file:///shop/node_modules"
const own = `${modules}/@distri/core/dist/functions/queries/ImpureQueries.js`
const runtime = `${modules}/effect/dist/internal/effect.js`
const handler = "file:///shop/packages/api/src/handlers.ts"

const find = (...files: Array<string>) =>
  findApplicationCall([own, ...files].map((file) => ({ name: "", file, line: 1, column: 1 })))

it("[FN64] names the package that the application has called", () => {
  const call = find(
    `${modules}/.pnpm/a@1/node_modules/a/a.js`,
    `${modules}/@b/c/c.js`,
    handler,
    runtime
  )
  assert.deepStrictEqual([call?.library, call?.site.file], ["@b/c", handler])
})

it.each([
  ["Distri", `${modules}/@distri/store/dist/Work.js`],
  ["Distri from git", `${modules}/distri/dist/core/log.js`],
  ["Effect's runtime", runtime],
  ["Node.js", "node:internal/console/constructor"],
  ["a logging package", `${modules}/pino/lib/time.js`],
  ["a tracing package", `${modules}/@opentelemetry/core/time.js`]
])("[FN64] ignores a call from %s", (_, file) => assert.isUndefined(find(file, handler, runtime)))

it("[FN64] ignores a call if Distri is bundled", () => {
  const sites = ["a", "b"].map((it) => ({ name: "", file: `/shop/${it}.js`, line: 1, column: 1 }))
  assert.isUndefined(findApplicationCall(sites))
})
