/** Imports the module of a release. An application hides its definitions in layers, so its files are searched. */
import { registerHooks } from "node:module"
import { posix } from "node:path"
import { pathToFileURL } from "node:url"
import { isApp } from "../terminal/isApp.ts"

/** By the URL of a module, those that it imports by a path. Two releases may share one, which loads only once. */
const importsByUrl = new Map<string, Set<string>>()

/** Returns the exports of `file`. If that exports an application, those of all its modules, by their paths. */
export const importRelease = async (file: string): Promise<object> => {
  const main = import.meta.resolve(pathToFileURL(file).href)
  const hooks = registerHooks({
    resolve: (specifier, context, next) => {
      const resolved = next(specifier, context)
      const { parentURL = "" } = context
      if (/^[.#]/.test(specifier) && /\.[cm]?[jt]s$/.test(resolved.url))
        importsByUrl.set(parentURL, new Set(importsByUrl.get(parentURL)).add(resolved.url))
      return resolved
    }
  })
  const exports: Record<string, unknown> = await import(main).finally(() => hooks.deregister())
  if (typeof exports["app"] !== "function" && !Object.values(exports).some(isApp)) return exports
  const urls = new Set([main])
  // Iterating over a Set also visits what is added meanwhile.
  for (const url of urls) importsByUrl.get(url)?.forEach((each) => urls.add(each))
  const modules = Array.from(urls, async (url) => [
    posix.relative(posix.dirname(main), url),
    await import(url)
  ])
  return Object.fromEntries(await Promise.all(modules))
}
