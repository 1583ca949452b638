/**
 * Prints the lists of a record. Run it in a project that has the release and its optional peers.
 *
 *   node exports.ts names                 exports.txt
 *   node exports.ts types                 types.ts
 *   node exports.ts flags                 flags.txt
 *   node exports.ts subpaths WORKSPACE    RECORD.subpaths.txt, from a checkout of the release
 *
 * It finds types by the form in which tsc writes declaration files.
 */
import * as fs from "node:fs"
import { createRequire } from "node:module"
import * as path from "node:path"
import { helpOf, manifest, packageFolder } from "./command.ts"

const read = (file: string) => fs.readFileSync(file, "utf8")
const declarationsOf = (file: string) => file.replace(/\.js$/, ".d.ts")
const captured = (text: string, pattern: RegExp) =>
  Array.from(text.matchAll(pattern), (match) => match[1]!)

interface Type {
  readonly name: string
  /** Whether it, or its namespace, is only passed on as a type. */
  readonly isPassedOn: boolean
}

/** The types that a declaration file exports, also those in its namespaces. */
const typesOf = (file: string): Array<Type> => {
  const text = read(file)
  const typesAt = (from: string) => typesOf(declarationsOf(path.join(path.dirname(file), from)))
  const declared = captured(text, /^export (?:type|interface) (\w+)/gm)
  const passedOn = [
    ...captured(text, /^export type \{([^}]*)\}/gm).flatMap((list) => list.split(",")),
    ...captured(text, /^export \{([^}]*)\}/gm).flatMap((list) => captured(list, /\btype ([^,]+)/g))
  ].flatMap((item) => captured(item, /(\w+)\s*$/g))
  const namespaces = Array.from(text.matchAll(/^export (type )?\* as (\w+) from "(\..*)"/gm))
  return [
    ...declared.map((name) => ({ name, isPassedOn: false })),
    ...passedOn.map((name) => ({ name, isPassedOn: true })),
    ...captured(text, /^export (?:type )?\* from "(\..*)"/gm).flatMap(typesAt),
    ...namespaces.flatMap(([, typeOnly, outer, from]) =>
      typesAt(from!).map(({ isPassedOn, name }) => ({
        name: `${outer}.${name}`,
        isPassedOn: isPassedOn || typeOnly !== undefined
      }))
    )
  ]
}

/** The values that a module exports, also those in its namespaces. */
const valuesOf = (module: object): Array<string> =>
  Object.entries(module).flatMap(([name, value]) => {
    const members = value?.[Symbol.toStringTag] === "Module" ? valuesOf(value) : []
    return [name, ...members.map((member) => `${name}.${member}`)]
  })

const entryPoints = () =>
  Promise.all(
    Object.entries<any>(manifest.exports).map(async ([subpath, target]) => {
      const entry = `distri${subpath.slice(1)}`
      const values = valuesOf(await import(entry))
      const types = typesOf(declarationsOf(path.join(packageFolder, target.node ?? target)))
        .filter(({ name }) => !values.includes(name))
        .toSorted((a, b) => (a.name < b.name ? -1 : 1))
      return { entry, values, types }
    })
  )

const names = async () =>
  (await entryPoints()).flatMap(({ entry, types, values }) => [
    `## ${entry}`,
    ["values:", ...values].join(" "),
    ["types:", ...types.map(({ name }) => name)].join(" "),
    ""
  ])

/** How many type arguments the generic types need that a namespace only passes on. tsc tells. */
const argumentCounts: Record<string, number> = {
  "Linearizability.LinearizationStep": 3,
  "Linearizability.Placed": 3,
  "Linearizability.Report": 3,
  "Sim.Check": 2,
  "Sim.Client": 2,
  "Sim.Hardware": 1,
  "Sim.Options": 2,
  "Sim.World": 2,
  "Tree.Node": 2,
  "Tree.RangeComparator": 1,
  "Tree.Scan": 2,
  "Tree.ScanOptions": 1,
  "Tree.Within": 1
}

const argumentsOf = (name: string) => {
  const count = argumentCounts[name]
  return count === undefined ? "" : `<${Array(count).fill("any").join(", ")}>`
}

const importsOf = (entry: string, types: ReadonlyArray<Type>) => {
  const module = entry.split("/").at(-1)!.replaceAll("-", "_")
  const lines = types.map(({ isPassedOn, name }) => {
    const alias = `${module}_${name.replaceAll(".", "_")}`
    if (!name.includes(".")) return `import type { ${name} as ${alias} } from "${entry}"`
    // An alias needs no type arguments, but cannot name a type that is only passed on.
    if (!isPassedOn) return `import ${alias} = ${module}.${name}`
    return `type ${alias} = ${module}.${name}${argumentsOf(name)}`
  })
  const hasNamespace = types.some(({ name }) => name.includes("."))
  return hasNamespace ? [`import * as ${module} from "${entry}"`, ...lines] : lines
}

const types = async () => [
  "/** The types of exports.txt, as `node exports.ts types` prints them. Only tsc reads this. */",
  ...(await entryPoints()).flatMap(({ entry, types }) => importsOf(entry, types))
]

/** The lines of the subcommands of `parent`, and of theirs. */
const flags = async (parent: ReadonlyArray<string> = []): Promise<Array<string>> => {
  const help = await helpOf(parent)
  const sections = help.split(/^(?=\S)/m)
  const section = (title: RegExp) => sections.filter((text) => title.test(text)).join("")
  const title = parent.length === 0 ? /^GLOBAL FLAGS/ : /^FLAGS/
  const own = captured(section(title), /^ {2}(--[\w-]+)/gm)
  const lines = [[`${["distri", ...parent].join(" ")}:`, ...own].join(" ")]
  for (const command of captured(section(/^(SUBCOMMANDS|\w+:)\n/), /^ {2}(\w+)/gm))
    lines.push(...(await flags([...parent, command])))
  return lines
}

/** All that resolves in a package, among its modules and the keys of its `exports`. */
const subpathsOf = (manifestFile: string) => {
  const { exports = {}, name, private: isPrivate } = JSON.parse(read(manifestFile))
  if (isPrivate) return []
  const cwd = path.join(path.dirname(manifestFile), "src")
  const modules = fs.globSync("**/*.ts", { cwd }).filter((file) => !file.endsWith(".d.ts"))
  const candidates = new Set([
    ...Object.keys(exports).map((key) => name + key.slice(1)),
    ...modules.map((file) => `${name}/${file.replace(/\.ts$/, "")}`)
  ])
  const { resolve } = createRequire(manifestFile)
  return [...candidates].filter((subpath) => {
    if (subpath.includes("/unstable/")) return false
    try {
      return Boolean(resolve(subpath))
    } catch {
      return false
    }
  })
}

const [list = "", workspace = "."] = process.argv.slice(2)
const subpaths = () =>
  fs.globSync(path.resolve(workspace, "packages/*/package.json")).flatMap(subpathsOf).toSorted()

const make = Object.entries({ names, types, flags, subpaths }).find(([name]) => name === list)?.[1]
if (make === undefined) throw new Error("name a list: names, types, flags or subpaths")
console.log((await make()).join("\n").trimEnd())
