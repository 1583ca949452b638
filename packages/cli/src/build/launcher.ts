/**
 * The `main.js` of a build. It redirects the program's imports of bundled packages, and runs the program's own main
 * module. A thread of `Threads.layer` imports it too, for the same redirection.
 *
 * **Gotchas**: this file is copied into the build, so it may import only Node.js.
 */
import { hash } from "node:crypto"
import { existsSync, openSync, readFileSync, readSync, realpathSync } from "node:fs"
import Module from "node:module"
import { fileURLToPath } from "node:url"
import { isMainThread, setEnvironmentData } from "node:worker_threads"

/** `distri-build.json`. Each file is named by its URL, relative to the build. */
export interface Manifest {
  readonly main: string
  /** The SHA-256 of the application's modules, and of the `package.json` of the packages that the bundle depends on. */
  readonly hashes: Readonly<Record<string, string>>
  /** The application's TypeScript without its types. Stripping them would load a compiler. */
  readonly stripped: Readonly<Record<string, string>>
  readonly bundled: ReadonlyArray<string>
  /** The chunk that stands for a bundled module. It exports only what `importers` use. */
  readonly entries: Readonly<Record<string, string>>
  readonly importers: ReadonlyArray<string>
  /** The range of each chunk's rows in `origins.bin`. A row is a line and a column, an index in `bundled`, and a line there. */
  readonly chunks: Readonly<Record<string, readonly [start: number, end: number]>>
  /** A small module that all of Effect imports. */
  readonly probe: string | undefined
}

const urlOf = (file: string) => new URL(file, import.meta.url)
const hrefOf = (file: string) => urlOf(file).href
const byUrl = <A>(record: Readonly<Record<string, A>>) =>
  new Map(Object.entries(record).map(([file, value]) => [hrefOf(file), value]))

const redirectImports = (manifest: Manifest) => {
  const [entries, stripped] = [byUrl(manifest.entries), byUrl(manifest.stripped)]
  const bundled = new Set(manifest.bundled.map(hrefOf))
  const importers = new Set([...manifest.importers, ...Object.keys(manifest.chunks)].map(hrefOf))
  Module.registerHooks({
    resolve: (specifier, context, next) => {
      const resolved = next(specifier, context)
      if (!bundled.has(resolved.url)) return resolved
      const entry = entries.get(resolved.url)
      if (entry && importers.has(context.parentURL!.split("?")[0]!))
        return { url: hrefOf(entry), format: "module" }
      // A second copy would not share the state of the first.
      throw new Error(
        `the build does not know that ${context.parentURL} imports "${specifier}"; list that module: distri build main.ts MODULE`
      )
    },
    load: (url, context, next) =>
      stripped.has(url)
        ? { format: "module", source: stripped.get(url)!, shortCircuit: true }
        : next(url, context)
  })
}

/** Distri tells its frames from the application's by their paths. Parsing a source map would cost what the bundle saves. */
const restoreFrames = ({ bundled, chunks }: Manifest) => {
  const [ranges, table, cells] = [
    byUrl(chunks),
    openSync(urlOf("origins.bin"), "r"),
    new Int32Array(4)
  ]
  const rowAt = (index: number) => (readSync(table, cells, 0, 16, 16 * index), cells)
  const originals = new Map<string, string>()
  const original = (frame: string, chunk: string, line: string, column: string) => {
    if (originals.has(frame) || !ranges.has(chunk)) return originals.get(frame) ?? frame
    let [start, end] = ranges.get(chunk)!
    while (end - start > 1) {
      const middle = (start + end) >> 1
      const row = rowAt(middle)
      if ((row[0]! - Number(line) || row[1]! - Number(column)) > 0) end = middle
      else start = middle
    }
    const [, , file, originalLine] = rowAt(start)
    if (start < end && file! >= 0)
      originals.set(frame, `${hrefOf(bundled[file!]!)}:${originalLine}:1`)
    return originals.get(frame) ?? frame
  }
  const format = Error.prepareStackTrace
  Error.prepareStackTrace = (error, sites) => {
    const stack: unknown = format(error, sites)
    return typeof stack === "string" ? stack.replaceAll(/(file:\S+):(\d+):(\d+)/g, original) : stack
  }
}

const isLoaded = async (url: string) => {
  let isNew = false
  const hooks = Module.registerHooks({
    load: (each, context, next) => ((isNew ||= each === url), next(each, context))
  })
  await import(url).finally(() => hooks.deregister())
  return !isNew
}

/** Why the program must run without its bundle, if it must. */
const findObstacle = async ({ hashes, probe }: Manifest) => {
  for (const [file, expected] of byUrl(hashes)) {
    const path = fileURLToPath(file)
    if (
      !existsSync(path) ||
      realpathSync(path) !== path ||
      hash("sha256", readFileSync(path)) !== expected
    )
      return `${path} has changed or moved since the build; run "distri build" again`
  }
  return probe && (await isLoaded(hrefOf(probe)))
    ? "a module of --import or --require has loaded Effect; import that module in the program instead"
    : undefined
}

const manifest: Manifest = JSON.parse(readFileSync(urlOf("distri-build.json"), "utf8"))
const obstacle = await findObstacle(manifest)
if (obstacle === undefined) {
  redirectImports(manifest)
  restoreFrames(manifest)
  setEnvironmentData("@distri/cli/build/launcher", import.meta.url)
} else if (isMainThread)
  process.stderr.write(`warning: the program starts without its bundle, because ${obstacle}\n`)

if (isMainThread) Module.runMain((process.argv[1] = fileURLToPath(urlOf(manifest.main))))
