import { globSync, readFileSync } from "node:fs"
import { basename, join, resolve } from "node:path"

/**
 * Finds trace files. The traces of etcd-io/raft are available if DISTRI_DATA names a folder that has them.
 */
export const defaultFolder = join(process.env["DISTRI_DATA"] ?? "data", "etcd-raft")

export interface TraceFile {
  /** Relative to the given folder. */
  readonly path: string
  /** The file name without folder and extension. */
  readonly name: string
  readonly text: () => string
}

/** All text files below `folder`, sorted. In a checkout, only the files in test folders are traces. */
export const traceFiles = (folder: string): ReadonlyArray<TraceFile> => {
  const all = globSync("**/*.txt", { cwd: folder }).toSorted()
  const tests = all.filter((path) => path.split("/").includes("testdata"))
  return (tests.length > 0 ? tests : all).map((path) => ({
    path,
    name: basename(path, ".txt"),
    text: () => readFileSync(join(resolve(folder), path), "utf8")
  }))
}
