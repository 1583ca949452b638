/**
 * Finds the modules of a program as Node.js resolves them, and decides which of them are bundled.
 *
 * Only Distri, Effect, better-auth and their dependencies are, which is nearly all that a program loads. Any other
 * module runs from its own file. So its path, its text, its addons and its workers are as without a build.
 */
import * as Result from "effect/Result"
import { existsSync, readFileSync } from "node:fs"
import { createRequire, registerHooks, stripTypeScriptTypes } from "node:module"
import { join, relative, sep } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { type ParseResult, parseSync } from "rolldown/utils"

export interface Module {
  readonly kind: "application" | "bundled" | "package"
  /** The JavaScript that Node.js would run, if the file is an ES module in TypeScript. */
  readonly stripped: string | undefined
  readonly imports: Array<Import>
  readonly hasDefault: boolean
}

export interface Import {
  readonly specifier: string
  /** Undefined for a module of Node.js, and for one that is not installed. */
  readonly file: string | undefined
  /** Undefined if the importer gets all exports. */
  readonly names?: ReadonlyArray<string> | undefined
}

/** These use neither their own paths nor addons. */
const bundledPackage =
  /node_modules\/(distri|effect|@effect\/(platform-node|platform-node-shared|sql-pg)|better-auth|better-call|@better-(auth|fetch)\/[^/]+|@noble\/[^/]+|defu|jose|kysely|rou3|zod)\/(?!.*node_modules\/)/
/** All curried functions of Effect have their text from here, and that of an upgrade is in a stored fingerprint. */
const readAsText = /node_modules\/effect\/dist\/(Function|Pipeable)\.js$/
const engine = "distri/postgres"
const distriFolder = join(import.meta.dirname, "../../../")

const kindOf = (file: string, isEsm: boolean): Module["kind"] => {
  const path = file.replaceAll(sep, "/")
  if (
    isEsm &&
    !readAsText.test(path) &&
    (bundledPackage.test(path) || file.startsWith(distriFolder))
  )
    return "bundled"
  return path.includes("/node_modules/") ? "package" : "application"
}

/** The modules that `roots` lead to, by path. Throws an error that names the fix. */
export const findModules = (roots: ReadonlyArray<string>): ReadonlyMap<string, Module> => {
  const modules = new Map<string, Module>()
  const files = new Set(roots)
  for (const file of files) {
    const module = readModule(file, roots.length > 1)
    // A node imports this by a computed name, if `DISTRI_ENGINE` is set.
    if (file === roots[0])
      module.imports.push({
        specifier: engine,
        file: fileOf(resolveImport(engine, file)),
        names: ["PostgresEngine"]
      })
    modules.set(file, module)
    for (const { file: next } of module.imports)
      if (next && /\.[cm]?[jt]s$/.test(next)) files.add(next)
  }
  return modules
}

const readModule = (file: string, areComputedListed: boolean): Module => {
  const text = readFileSync(file, "utf8")
  const { module } = parseSync(file, text)
  const kind = kindOf(file, module.hasModuleSyntax)
  const refuse = (start: number, issue: string) => {
    const line = text.slice(0, start).split("\n").length
    if (kind === "application") throw new Error(`${relative(".", file)}:${line} ${issue}`)
  }
  const imports: Array<Import> = []
  for (const { names, request } of staticImportsOf(module, text)) {
    const url = resolveImport(request.value, file)
    if (!url)
      refuse(
        request.start,
        `imports "${request.value}", which does not exist; correct the path, or install the package`
      )
    imports.push({ specifier: request.value, file: fileOf(url), names })
  }
  for (const { end, moduleRequest: request } of module.dynamicImports) {
    const [, , specifier] =
      /^(["'`])((?:(?!\1|\$\{).)*)\1$/.exec(text.slice(request.start, request.end)) ?? []
    if (specifier) imports.push({ specifier, file: fileOf(resolveImport(specifier, file)) })
    else if (!areComputedListed && !/\btype\W+json\b/.test(text.slice(request.end, end)))
      refuse(
        request.start,
        "imports a computed path; list the modules that it may load: distri build main.ts plugins/*.ts"
      )
  }
  if (kind !== "bundled")
    for (const [, specifier] of text.matchAll(/\brequire\(["']([^"']+)["']\)/g)) {
      const found = Result.getOrUndefined(Result.try(() => createRequire(file).resolve(specifier!)))
      if (found && found !== specifier) imports.push({ specifier: specifier!, file: found })
    }
  const isTyped = kind === "application" && module.hasModuleSyntax && /\.m?ts$/.test(file)
  const hasDefault = module.staticExports.some(({ entries }) =>
    entries.some(({ exportName }) => exportName.kind === "Default" || exportName.name === "default")
  )
  return { kind, imports, hasDefault, stripped: isTyped ? strip(file, text) : undefined }
}

/** `import type` loads nothing, but `import { type A }` does. */
const staticImportsOf = ({ staticExports, staticImports }: ParseResult["module"], text: string) => {
  const exported = staticExports.flatMap(({ entries, start }) =>
    entries.flatMap(({ moduleRequest, ...entry }) =>
      // The parser also lists an import here if a later statement exports it.
      moduleRequest &&
      staticImports.every((each) => each.moduleRequest.start !== moduleRequest.start)
        ? [{ entries: [entry], moduleRequest, start }]
        : []
    )
  )
  return [...staticImports, ...exported]
    .filter(
      ({ start }) => !/^(im|ex)port\s+type\s*(?!from\b)[\w{*]/.test(text.slice(start, start + 40))
    )
    .map(({ entries, moduleRequest }) => {
      const names = entries
        .filter(({ isType }) => !isType)
        .map(({ importName: { kind, name } }) => (kind === "Default" ? "default" : name))
      return {
        request: moduleRequest,
        names: names.every((name) => name !== null) ? names : undefined
      }
    })
}

/** `import.meta.resolve` takes another parent only under a flag. */
const resolveImport = (specifier: string, parent: string): string | undefined => {
  const parentURL = pathToFileURL(parent).href
  const hooks = registerHooks({
    resolve: (_, context, next) => next(specifier, { ...context, parentURL })
  })
  const url = Result.getOrUndefined(Result.try(() => import.meta.resolve(specifier)))
  hooks.deregister()
  return url?.startsWith("file:") && !existsSync(new URL(url)) ? undefined : url
}

const fileOf = (url: string | undefined) =>
  url?.startsWith("file:") ? fileURLToPath(url) : undefined

/** Replaces types with spaces, as Node.js does when it runs the file, but without its warning of an experimental API. */
export const strip = (file: string, text: string): string => {
  const { emitWarning } = process
  process.emitWarning = () => {}
  const stripped = Result.try(() => stripTypeScriptTypes(text))
  process.emitWarning = emitWarning
  return Result.getOrThrowWith(
    stripped,
    (error) => new Error(`Node.js cannot run ${relative(".", file)}: ${error}`)
  )
}
