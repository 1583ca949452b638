/** Reads the subpaths of the separate packages (`@distri/*`) from the `exports` of their manifests. */
import { globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"

/** A source file, or one for each export condition. */
export type Target = string | Readonly<Record<string, string>>

export interface Manifest {
  readonly name: string
  readonly private?: boolean
  readonly exports: Readonly<Record<string, Target>>
  readonly publishConfig: object
}

const root = join(import.meta.dirname, "..")

/** Each `folder` is relative to the repository. */
export const separatePackages = globSync("packages/*/package.json", { cwd: root })
  .toSorted()
  .map((file) => ({
    folder: dirname(file),
    manifest: JSON.parse(readFileSync(join(root, file), "utf8")) as Manifest
  }))
  .filter(({ manifest }) => manifest.name.startsWith("@distri/") && !manifest.private)

/** Every subpath as a program imports it, with the file that Node.js loads for it. */
export const subpaths = separatePackages.flatMap(({ folder, manifest }) =>
  Object.entries(manifest.exports).map(([subpath, target]) => ({
    specifier: manifest.name + subpath.slice(1),
    folder,
    source: join(folder, typeof target === "string" ? target : target["node"]!),
    isUnstable: subpath.startsWith("./unstable/")
  }))
)

/** The subpaths of all releases, which must keep working. */
export const releasedSubpaths: ReadonlySet<string> = new Set(
  globSync("releases/*.subpaths.txt", { cwd: root }).flatMap((file) =>
    readFileSync(join(root, file), "utf8").trim().split("\n")
  )
)
