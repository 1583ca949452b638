/** Finds the modules of a built package that no user can load, and that therefore need not ship. */
import { globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"

const imported = /\b(?:from |import\(?\s*)"(\.[^"]+)\.js"/g
/** A worker or a process is started from a file beside its parent: `` `worker${extname(import.meta.url)}` ``. */
const started = /`(\w+)\$\{extname\(import\.meta\.url\)\}`/g
const generated = /^dist\/(effect|cli\/src\/bundled)\//

/** The modules in `folder/dist` to which no export and no command leads, by code or by types. */
export const unreached = (folder: string): ReadonlyArray<string> => {
  const read = (file: string) => readFileSync(join(folder, file), "utf8")
  const { bin, exports } = JSON.parse(read("package.json"))
  const reached = new Set(JSON.stringify([bin, exports]).match(/dist\/[^"]+(?=\.js")/g))
  for (const module of reached) {
    // These only forward to Effect, or are chunks of a bundle, and have no declarations.
    if (generated.test(module)) continue
    const text = read(`${module}.js`) + read(`${module}.d.ts`)
    for (const [, path] of [...text.matchAll(imported), ...text.matchAll(started)])
      reached.add(join(dirname(module), path!))
  }
  return globSync("dist/**/*.js", { cwd: folder }).filter(
    (file) => !reached.has(file.slice(0, -3)) && !generated.test(file)
  )
}
