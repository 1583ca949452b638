/** Finds and imports the `app` of a project and the `options` of its check, for this release or the previous. */
import type { Application, CheckOptions } from "@distri/simulation/app/check"
import { existsSync, statSync } from "node:fs"
import { createRequire, registerHooks } from "node:module"
import { basename, dirname, join, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { isApp } from "../terminal/isApp.ts"

export interface Project {
  readonly app: Application
  readonly options: CheckOptions
  /** The modules that were imported. The last one exports `app`. */
  readonly files: ReadonlyArray<string>
}

/** `path` is a folder or a module. Throws an error whose message has the cure. */
export const load = async (path: string): Promise<Project> => {
  if (!existsSync(path)) throw new Error(`${path} does not exist; specify a project folder`)
  const isFolder = statSync(path).isDirectory()
  const folder = isFolder ? path : dirname(path)
  const first = isFolder ? (find(folder, "check") ?? find(folder, "app")) : path
  if (first === undefined)
    throw new Error(
      `${resolve(folder)} has no app.ts and no check.ts, and neither does its src folder; specify the module that exports "app"`
    )
  const exports = await importFile(first)
  const options = optionsOf(first, exports)
  const second =
    "app" in exports || isApp(exports["default"]) ? first : (find(folder, "app") ?? first)
  const app = appOf(second, await importFile(second))
  return { app, options, files: [...new Set([first, second])] }
}

/** Two copies of Distri or Effect do not know each other's state, so the project must use the command's. */
export const requireOwnCopy = (file: string) => {
  const [theirs, ours] = [resolve(file), import.meta.url].map((from) =>
    createRequire(from).resolve("effect")
  )
  if (theirs !== ours)
    throw new Error(
      `${file} uses a different Distri installation than this command; run "npx distri check" in its project`
    )
}

const shared = /^(distri|effect|@distri|@effect)(\/|$)/

/** From now on, Distri and Effect come from the project of `file`, and so does any package that is missing. */
export const lendPackagesOf = (file: string) =>
  registerHooks({
    resolve: (specifier, context, next) => {
      if (/^[./#]|:/.test(specifier)) return next(specifier, context)
      const parents = [context.parentURL, pathToFileURL(file).href]
      const [preferred, other] = shared.test(specifier) ? parents.toReversed() : parents
      try {
        return next(specifier, { ...context, parentURL: preferred })
      } catch {
        return next(specifier, { ...context, parentURL: other })
      }
    }
  })

const find = (folder: string, name: string) =>
  [".", "src"]
    .flatMap((inner) => ["ts", "mts", "js", "mjs"].map((end) => join(inner, `${name}.${end}`)))
    .map((file) => join(folder, file))
    .find(existsSync)

type Exports = Record<string, unknown>

const importFile = (file: string): Promise<Exports> =>
  import(pathToFileURL(file).href).catch((cause) => {
    const place = /^ +at .*?(file:(?!.*node_modules).*:\d+):\d+/m.exec(cause?.stack)?.[1]
    throw new Error(`${file} cannot be imported: ${cause}${place ? `\nat ${place}` : ""}`)
  })

const namesOf = (exports: Exports) => Object.keys(exports).join(", ") || "nothing"

const appOf = (file: string, exports: Exports) => {
  const app = "app" in exports || !isApp(exports["default"]) ? exports["app"] : exports["default"]
  if (typeof app === "function" || isApp(app)) return app as Application
  const issue =
    "app" in exports
      ? `"app" of ${file} is not an App`
      : `${file} exports ${namesOf(exports)}, but no "app"`
  throw new Error(`${issue}; write: export const app = App.make({ api, handlers })`)
}

const renamed = ({ default: app, ...others }: Exports): Exports => ({ app, ...others })

/** A misspelt export would turn the invariants off, and the check would pass. */
const optionsOf = (file: string, exports: Exports): CheckOptions => {
  if (basename(file).startsWith("app.")) return {}
  const { app, options, ...others } = isApp(exports["default"]) ? renamed(exports) : exports
  if (typeof options === "object" && options !== null) return options
  const isForOptions = basename(file).startsWith("check.") || app === undefined
  if (options === undefined && !(isForOptions && Object.keys(others).length > 0)) return {}
  const issue =
    options === undefined
      ? `${file} exports ${namesOf(exports)}, but no "options"${app ? "" : ' and no "app"'}`
      : `"options" of ${file} is not an object`
  throw new Error(`${issue}; write: export const options = { invariants: ... }`)
}
