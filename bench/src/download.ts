/**
 * What Distri and Effect add to a web page: its JavaScript as vite builds it, without React and without the
 * page's own code.
 *
 *   node bench/src/download.ts examples/conduit/page/index.html
 */
import { dirname, resolve } from "node:path"
import { gzipSync } from "node:zlib"
import { build, type Rolldown } from "vite"

export interface Download {
  /** Gzipped. Without the chunks that the page loads only on demand. */
  readonly bytes: number
  /** The files that have code in the page, with its length before minifying. */
  readonly modules: ReadonlyMap<string, number>
}

const library = /\/node_modules\/|\/packages\/(?=\w+\/src\/)/

/** The page's own code gets a chunk for itself. */
const own = {
  name: "own",
  test: (file: string) => !library.test(file),
  includeDependenciesRecursively: false
}

/** `entry` is an HTML file or a module. */
export const measureDownload = async (entry: string): Promise<Download> => {
  const input = resolve(entry)
  const { output } = (await build({
    configFile: false,
    logLevel: "silent",
    root: dirname(input),
    // Under a test runner, `NODE_ENV` would make this a build for development.
    define: { "process.env.NODE_ENV": '"production"' },
    build: {
      write: false,
      rolldownOptions: {
        input,
        external: /^react(-dom)?($|\/)/,
        output: { codeSplitting: { groups: [own] } }
      }
    }
  })) as Rolldown.RolldownOutput
  const chunks = output.filter((each) => each.type === "chunk")
  const loaded = new Set(chunks.filter(({ isEntry }) => isEntry))
  for (const { imports } of loaded)
    for (const chunk of chunks) if (imports.includes(chunk.fileName)) loaded.add(chunk)
  const added = Array.from(loaded).filter(({ name }) => name !== own.name)
  const modules = added
    .flatMap((chunk) => Object.entries(chunk.modules))
    .map(([file, { renderedLength }]) => [file, renderedLength] as const)
    .filter(([, length]) => length > 0)
  return {
    bytes: added.reduce((sum, { code }) => sum + gzipSync(code).length, 0),
    modules: new Map(modules)
  }
}

if (import.meta.main) {
  const { bytes, modules } = await measureDownload(
    process.argv[2] ?? "examples/conduit/page/index.html"
  )
  const largest = Array.from(modules)
    .toSorted(([, a], [, b]) => b - a)
    .slice(0, 40)
  const lines = largest.map(
    ([file, length]) => `${String(length).padStart(7)}  ${file.split(library).at(-1)}`
  )
  process.stdout.write(
    `${(bytes / 1000).toFixed(1)} kB gzipped. The largest modules, before minifying:\n${lines.join("\n")}\n`
  )
}
