/** Finds folders that import each other. Types count too. */
import { posix as path } from "node:path"

const imported = /\b(?:from |import\()"(\.[^"]+)"/g

/**
 * `sources` has the text of each file by its path. Compares the folders that have the same parent, each with all that is
 * below it. The parent's own files count as one more, written as `PARENT/*`. Returns the imports that make one cycle.
 */
export const findFolderCycle = (sources: ReadonlyMap<string, string>): ReadonlyArray<string> => {
  const edges = new Map<string, Map<string, string>>()
  for (const [file, text] of sources)
    for (const [, specifier] of text.matchAll(imported)) {
      const target = path.join(file, "..", specifier!)
      const [from, to] = [stepsTo(file), stepsTo(target)]
      const depth = from.findIndex((step, at) => step !== to[at])
      if (depth < 0) continue
      const [a, b] = [from, to].map((steps) => steps.slice(0, depth + 1).join("/"))
      edges.set(a!, (edges.get(a!) ?? new Map()).set(b!, `${file} imports ${target}`))
    }
  for (const start of edges.keys()) {
    const routes = new Map<string, Array<string>>([[start, []]])
    for (const [folder, route] of routes)
      for (const [next, example] of edges.get(folder) ?? []) {
        if (next === start) return [...route, example]
        if (!routes.has(next)) routes.set(next, [...route, example])
      }
  }
  return []
}

const stepsTo = (file: string) => [...path.dirname(file).split("/"), "*"]
