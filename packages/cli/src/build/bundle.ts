/** Bundles the libraries of a program with rolldown, and returns the files of its build. */
import { decode } from "@jridgewell/sourcemap-codec"
import { groupBy } from "effect/Array"
import { sumAll } from "effect/Number"
import { hash } from "node:crypto"
import { readFileSync } from "node:fs"
import { findPackageJSON } from "node:module"
import { extname, join, parse, posix, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { build, type OutputChunk, type Plugin } from "rolldown"
import type { Manifest } from "./launcher.ts"
import { findModules, type Import, type Module, strip } from "./modules.ts"

/** By name. `roots` are real paths, and the first is the main module. Throws an error that names the fix. */
export const makeBuild = async (roots: ReadonlyArray<string>, folder: string) => {
  const modules = findModules(roots)
  const nameOf = (file: string) =>
    `./${posix.relative(pathToFileURL(folder).pathname, pathToFileURL(file).pathname)}`
  const filesOf = (kind: Module["kind"]) =>
    [...modules.keys()].filter((file) => modules.get(file)!.kind === kind)
  const bundled = filesOf("bundled")
  const isBundled = ({ file }: Import) => modules.get(file!)?.kind === "bundled"
  const importers = [...filesOf("application"), ...filesOf("package")].filter((file) =>
    modules.get(file)!.imports.some(isBundled)
  )
  const used = importers.flatMap((file) => modules.get(file)!.imports.filter(isBundled))
  const entries = new Map(
    Object.entries(groupBy(used, ({ file }) => file!)).map(([file, imports]) => [
      file,
      entryOf(file, modules.get(file)!, imports)
    ])
  )

  const externals = new Set<string>()
  const chunks = await bundle(folder, entries, (specifier, importer) => {
    const found = modules.get(importer)?.imports.find((each) => each.specifier === specifier)
    if (found === undefined || isBundled(found)) return undefined
    return found.file ? (externals.add(found.file), nameOf(found.file)) : specifier
  })

  const manifests = [...filesOf("application"), ...importers, ...bundled, ...externals].flatMap(
    (file) => findPackageJSON(pathToFileURL(file)) ?? []
  )
  const recordOf = <A>(files: Iterable<string>, valueOf: (file: string) => A | undefined) =>
    Object.fromEntries(Array.from(files, (file) => [nameOf(file), valueOf(file)!]))
  const tables = chunks.map((chunk) => originsOf(chunk, folder, bundled))
  const rowsBefore = (at: number) => sumAll(tables.slice(0, at).map(({ length }) => length))
  const manifest: Manifest = {
    main: nameOf(roots[0]!),
    hashes: recordOf(new Set([...filesOf("application"), ...manifests]), (file) =>
      hash("sha256", readFileSync(file))
    ),
    stripped: recordOf(filesOf("application"), (file) => modules.get(file)!.stripped),
    bundled: bundled.map(nameOf),
    entries: recordOf(
      entries.keys(),
      (file) => chunks.find(({ facadeModuleId }) => facadeModuleId === entryPrefix + file)!.fileName
    ),
    probe: [...modules.keys()].filter((file) => file.endsWith("Pipeable.js")).map(nameOf)[0],
    importers: importers.map(nameOf),
    chunks: Object.fromEntries(
      chunks.map(({ fileName }, at) => [fileName, [rowsBefore(at), rowsBefore(at + 1)]])
    )
  }
  const launcher = join(import.meta.dirname, `launcher${extname(import.meta.url)}`)
  return new Map<string, string | Uint8Array>([
    ["distri-build.json", JSON.stringify(manifest)],
    ["package.json", '{ "type": "module" }\n'],
    ["origins.bin", new Uint8Array(Int32Array.from(tables.flat(2)).buffer)],
    ...chunks.map(({ code, fileName }) => [fileName, code] as const),
    [
      "warm.js",
      chunks.map(({ fileName }) => `await import("./${fileName}").catch(() => {})\n`).join("")
    ],
    ["main.js", strip(launcher, readFileSync(launcher, "utf8"))]
  ])
}

const entryPrefix = "\0entry:"

/** The source of a module that exports what `imports` use of `file`, so that the rest is left out. */
const entryOf = (file: string, { hasDefault }: Module, imports: ReadonlyArray<Import>) => {
  const names = new Set(imports.flatMap((each) => each.names ?? (hasDefault ? ["default"] : [])))
  const all = imports.some((each) => each.names === undefined) ? ["*"] : []
  return [...all, `{ ${[...names]} }`]
    .map((clause) => `export ${clause} from ${JSON.stringify(file)}\n`)
    .join("")
}

/** `externalOf` returns the specifier by which the bundle imports a module that it does not contain. */
const bundle = async (
  folder: string,
  entries: ReadonlyMap<string, string>,
  externalOf: (specifier: string, importer: string) => string | undefined
) => {
  const plugin: Plugin = {
    name: "distri",
    resolveId: (specifier, importer = "") => {
      if (specifier.startsWith(entryPrefix)) return specifier
      const id = externalOf(specifier, importer)
      return id === undefined ? undefined : { id, external: "absolute" }
    },
    load: (id) =>
      id.startsWith(entryPrefix) ? entries.get(id.slice(entryPrefix.length)) : undefined
  }
  const { output } = await build({
    input: Object.fromEntries(
      Array.from(entries.keys(), (file, at) => [`${parse(file).name}-${at}`, entryPrefix + file])
    ),
    platform: "node",
    resolve: { conditionNames: ["node", "import", "module-sync"], mainFields: ["main"] },
    tsconfig: false,
    makeAbsoluteExternalsRelative: false,
    plugins: [plugin],
    logLevel: "silent",
    write: false,
    output: {
      dir: folder,
      entryFileNames: "[name]-[hash].js",
      // V8 keeps the source in memory, with two bytes for each character unless all are Latin-1.
      minify: { mangle: true, compress: false, codegen: { asciiOnly: true } },
      keepNames: true,
      comments: false,
      sourcemap: "hidden",
      sourcemapExcludeSources: true
    }
  })
  return output.filter((file) => file.type === "chunk")
}

/** The rows of `origins.bin` for one chunk: a row wherever the original line changes. */
const originsOf = ({ map }: OutputChunk, folder: string, bundled: ReadonlyArray<string>) => {
  const indexes = map?.sources.map((source) => bundled.indexOf(resolve(folder, source))) ?? []
  const rows: Array<Array<number>> = []
  for (const [line, segments] of decode(map?.mappings ?? "").entries())
    for (const [column, source = -1, originalLine = 0] of segments) {
      const row = [line + 1, column + 1, indexes[source] ?? -1, originalLine + 1]
      if (row[2] !== rows.at(-1)?.[2] || row[3] !== rows.at(-1)?.[3]) rows.push(row)
    }
  return rows
}
