/**
 * Loads modules with some of `bugs.ts` in their source.
 *
 * ```ts
 * const { run } = await withBugs(["voteTwice"], () => import("../../simulation/test/consensus/Simulation.ts"))
 * ```
 *
 * A patched module, and each that imports one, is loaded a second time, under the URL `…?bugs=voteTwice`. All
 * other modules are shared, so a mutant loads fast, and the other tests of the process keep the correct code.
 *
 * **Gotcha**: until `load` ends, every `import()` of the process gets the bugs. Do not use it in concurrent tests.
 */
import { loadLazyModules } from "@distri/rpc/base/lazyModule"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import { registerHooks } from "node:module"
import { fileURLToPath } from "node:url"
import { type BugName, bugs } from "./bugs.ts"
import { patched } from "./patch.ts"

const packages = new URL("../../", import.meta.url)

/** The source of each module that the bugs change, by its URL. */
export const sourcesWith = (names: ReadonlyArray<BugName>): ReadonlyMap<string, string> => {
  const patches = names.flatMap((name) => bugs[name].patches)
  const texts = [...patched(fileURLToPath(packages), patches)]
  return new Map(texts.map(([file, text]) => [new URL(file, packages).href, text]))
}

export const withBugs = async <A>(
  names: ReadonlyArray<BugName>,
  load: () => Promise<A>
): Promise<A> => {
  if (names.length === 0) return load()
  const sources = sourcesWith(names)
  const query = `?bugs=${names.join()}`
  const known = new Map<string, boolean>()
  const hasBug = (url: string, resolve: Resolve): boolean => {
    if (!known.has(url))
      known.set(url, sources.has(url) || importsOf(url, resolve).some((to) => hasBug(to, resolve)))
    return known.get(url)!
  }
  const hooks = registerHooks({
    resolve: (specifier, context, next) => {
      const found = next(specifier, context)
      const resolve: Resolve = (name, parentURL) => next(name, { ...context, parentURL }).url
      const isCopied = found.url.endsWith(".ts") && hasBug(found.url, resolve)
      return isCopied ? { ...found, url: found.url + query } : found
    },
    load: (url, context, next) => {
      const source = url.endsWith(query) ? sources.get(url.slice(0, -query.length)) : undefined
      return { ...next(url, context), ...(source !== undefined && { source }) }
    }
  })
  return load()
    .then((module) => Effect.runPromise(Effect.as(loadLazyModules, module)))
    .finally(() => hooks.deregister())
}

type Resolve = (specifier: string, parentURL: string) => string

const ownImport = /^(?:import|export) (?!type )(?:[\w\s{},*$]+ from )?"((?:\.|@distri\/)[^"]+)"/gm
const lazyImport = /lazyModule\(\(\) => import\("([^"]+)"/g
const imports = new Map<string, ReadonlyArray<string>>()

/** The modules of this repository that the one at `url` imports. Lint forbids cycles among them. */
const importsOf = (url: string, resolve: Resolve): ReadonlyArray<string> => {
  if (!imports.has(url)) {
    const source = readFileSync(new URL(url), "utf8")
    const found = [...source.matchAll(ownImport), ...source.matchAll(lazyImport)]
    imports.set(
      url,
      found.map(([, specifier]) => resolve(specifier!, url))
    )
  }
  return imports.get(url)!
}
