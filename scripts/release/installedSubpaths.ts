/** Checks the subpaths of installed packages: the released ones resolve, and no other file can be imported. */
import { existsSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { releasedSubpaths, separatePackages } from "../subpaths.ts"

/** The file behind a specifier, or the code of Node.js's error. */
const resolveIn = (project: string, specifier: string) => {
  try {
    return { file: createRequire(join(project, "package.json")).resolve(specifier) }
  } catch (error) {
    return { code: (error as NodeJS.ErrnoException).code }
  }
}

/** The released subpaths that have no code or no types in a project with the separate packages. */
export const missingSubpaths = (project: string): ReadonlyArray<string> =>
  [...releasedSubpaths].filter((specifier) => {
    const { file } = resolveIn(project, specifier)
    return file === undefined || !existsSync(file.replace(/\.js$/, ".d.ts"))
  })

/** The specifiers by which that project could import a new file of one of the packages. */
export const openSubpaths = (project: string): ReadonlyArray<string> =>
  separatePackages
    .flatMap(({ manifest: { name } }) =>
      ["NewFile", "unstable/NewFile", "dist/NewFile.js"].map((path) => `${name}/${path}`)
    )
    .filter((specifier) => resolveIn(project, specifier).code !== "ERR_PACKAGE_PATH_NOT_EXPORTED")
