/** A node of `tpcc` with its gateway, on the packages of any checkout (`useCheckout.ts`). */
import { writeFileSync } from "node:fs"
import { Session } from "node:inspector/promises"
import { flushCompileCache, registerHooks } from "node:module"
import { checkoutUrl } from "../../checkout.ts"
import * as Api from "./api.ts"
import * as Handlers from "./handlers.ts"
import * as Model from "./model.ts"

const { BENCH_CACHE_BYTES: cacheBytes, BENCH_POSTGRES: url } = process.env

/** The engine has no option for the size of its cache, so this replaces the default while the module loads. */
const importEngine = async () => {
  let isSized = cacheBytes === undefined
  const hooks = registerHooks({
    load: (moduleUrl, context, next) => {
      const loaded = next(moduleUrl, context)
      if (isSized || !/\/postgres\/src\/.*engine\.ts$/.test(moduleUrl)) return loaded
      const original = String(loaded.source)
      const source = original.replace(/^ {2}cacheBytes: .*,$/m, `cacheBytes: ${cacheBytes},`)
      isSized = source !== original
      return { ...loaded, source }
    }
  })
  const { PostgresEngine } = await importDistri("postgres")
  hooks.deregister()
  if (!isSized)
    throw new Error("--cache-mib found no default for cacheBytes in this checkout's engine.ts")
  return PostgresEngine
}

const importDistri = (name: string) => import(checkoutUrl(`packages/distri/${name}.ts`).href)

const { App } = await importDistri("app")
const { serve } = await importDistri("serve")
const node = url
  ? { engine: (await importEngine()).layer({ url }) }
  : // One warehouse has 600,000 rows, and a new-order adds 12, so a run soon exceeds the default limits.
    { databaseLimits: { maxDocuments: 100_000_000, maxBytes: 64 * 2 ** 30 } }

// A killed process writes no cache, and its successor would strip types, which no installed package needs.
flushCompileCache()

// A message without a path starts a CPU profile. `--cpu-prof` would include the load, and lose all at the SIGKILL.
let profiler: Session
process.on("message", async ({ path }: { readonly path?: string }) => {
  if (path === undefined) {
    profiler = new Session()
    profiler.connect()
    await profiler.post("Profiler.enable")
    await profiler.post("Profiler.start")
  } else {
    writeFileSync(path, JSON.stringify((await profiler.post("Profiler.stop")).profile))
    profiler.disconnect()
  }
  process.send!("done")
})
process.channel?.unref()

serve(App.make({ name: "tpcc", api: Api, collections: Model, handlers: [Handlers], node }))
