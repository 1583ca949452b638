/**
 * Finds the test files that a change can affect. Vitest's own `--changed` follows only imports, and so misses
 * the programs that a test starts and the pages that it reads.
 */
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join, relative } from "node:path"

const imported = /^(?:import|export) (?!type )(?:[^"';=]+ from )?"([^"]+)"|\bimport\("([^"]+)"/gm
/** A worker or a process beside its parent: `` `agent${extname(import.meta.url)}` ``. */
const started = /`(\w+)\$\{extname\(/g
/** A string, or a part of a template, that may be a path. */
const quoted = /["`}]\/?([\w./-]+)(?=["`$])/g

const isTest = (file: string) => /\.test\.tsx?$/.test(file)
const isSetting = (file: string) =>
  /(^|\/)package\.json$|^(pnpm-|vitest\.)|\/seeded\.ts$/.test(file)

/** `files` are all files of the repository in `root`, and `changed` some of them, or deleted ones. */
export const affectedTests = (
  root: string,
  files: ReadonlyArray<string>,
  changed: ReadonlyArray<string>
): ReadonlyArray<string> => {
  const tests = files.filter(isTest)
  // An import of a deleted module no longer resolves, so its users are unknown.
  const isGone = (file: string) => /\.tsx?$/.test(file) && !isTest(file) && !files.includes(file)
  if (changed.some((file) => isSetting(file) || isGone(file))) return tests
  const users = usersByPath(root, files)
  const affected = new Set<string>()
  for (const file of changed) {
    const reached = new Set([file])
    for (const each of reached)
      for (const path of withFolders(each)) users.get(path)?.forEach((user) => reached.add(user))
    const found = tests.filter((test) => reached.has(test))
    // A test may compute the name of a file, such as that of its data.
    const home = /^(?:(?:packages|examples)\/[^/]+|bench|releases)\//.exec(file)?.[0]
    const isUnknown = found.length === 0 && home !== undefined && !file.endsWith(".md")
    for (const test of isUnknown ? tests.filter((each) => each.startsWith(home)) : found)
      affected.add(test)
  }
  return tests.filter((test) => affected.has(test))
}

const withFolders = (path: string): ReadonlyArray<string> =>
  path === "." ? [] : [path, ...withFolders(dirname(path))]

/** For each file or folder, the modules that name it. */
const usersByPath = (root: string, files: ReadonlyArray<string>) => {
  const users = new Map<string, Set<string>>()
  for (const file of files.filter((each) => /\.m?[jt]sx?$/.test(each)))
    for (const path of pathsIn(root, file))
      // A folder that has the module is only the start of a longer path.
      if (!file.startsWith(`${path.replace(/\/$/, "")}/`))
        users.set(path, (users.get(path) ?? new Set<string>()).add(file))
  return users
}

const fromRoot = (name: string) => join(name).replace(/^(\.\.\/)+|\/$/g, "")

/** Shipped code reads no files of its own. In other code, any string may be a path. */
const pathsIn = (root: string, file: string): ReadonlyArray<string> => {
  const text = readFileSync(join(root, file), "utf8")
  const all = (pattern: RegExp) => Array.from(text.matchAll(pattern), ([, a, b]) => (a ?? b)!)
  const beside = (name: string) => join(dirname(file), name).replace(/\/$/, "")
  const { resolve } = createRequire(join(root, file))
  const inPackage = (specifier: string) => {
    try {
      return [relative(root, resolve(specifier))]
    } catch {
      return []
    }
  }
  const strings = /^packages\/[^/]+\/src\//.test(file) ? [] : all(quoted)
  return [
    ...all(imported).flatMap((name) =>
      name.startsWith(".") ? beside(name) : /^@?distri\b/.test(name) ? inPackage(name) : []
    ),
    ...all(started).map((name) => beside(`${name}.ts`)),
    ...strings.flatMap((name) => [beside(name), ...(/[./]/.test(name) ? [fromRoot(name)] : [])])
  ]
}
