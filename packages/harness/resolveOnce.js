/**
 * Preloaded by the processes of the tests. Node.js searches the disk and parses a manifest for each `import`,
 * also if a neighbour has imported the same module. That is a third of a start from the sources, so this
 * remembers the answers.
 *
 * It does so only for the sources and their dependencies. A file that a test writes is resolved as for a user.
 */
import module from "node:module"

const repository = new URL("../../", import.meta.url).href
/** All files in such a folder get the same module for the name of a package. */
const packageFolder =
  /^(packages\/[^/]+\/src|node_modules\/\.pnpm\/(effect|@effect)[^/]+\/node_modules)\//

/** @type {Map<string, module.ResolveFnOutput>} */
const resolved = new Map()

/** @type {(specifier: string, parentURL: string, folder: string) => string} */
const keyOf = (specifier, parentURL, folder) => {
  if (specifier.startsWith(".")) return new URL(specifier, parentURL).href
  // The workspace has one copy of these, whoever imports them.
  return /^(@distri|effect)\//.test(specifier) ? specifier : `${specifier} ${folder}`
}

// Some tests start Node.js 20, which has no hooks.
module.registerHooks?.({
  resolve: (specifier, context, next) => {
    const { conditions, parentURL = "" } = context
    const isOurs = parentURL.startsWith(repository) && conditions.includes("import")
    const folder = isOurs && packageFolder.exec(parentURL.slice(repository.length))?.[0]
    if (!folder) return next(specifier, context)
    const key = keyOf(specifier, parentURL, folder)
    const found = resolved.get(key) ?? { ...next(specifier, context), shortCircuit: true }
    resolved.set(key, found)
    return found
  }
})
