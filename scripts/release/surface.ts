/**
 * Lists what an installed `distri` promises to programs: its exported names, and the flags of its command.
 *
 *   node scripts/release/surface.ts FOLDER    writes both lists to releases/previous
 *
 * FOLDER is `node_modules/distri` in a project that also has the optional peers.
 */
import { execFileSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { splitStatics } from "../api/text.ts"
import { type Declaration, type Export, exportsOf } from "../declarations.ts"
import { answerHelp } from "../help.ts"

/** The words of each group, such as `distri/node values` or `distri db find`. A file has one group a line. */
export type List = ReadonlyMap<string, ReadonlyArray<string>>

export const previousFolder = join(import.meta.dirname, "../../releases/previous")

export const readList = (file: string): List =>
  new Map(
    Array.from(
      readFileSync(join(previousFolder, file), "utf8").matchAll(/^(.+):(.*)$/gm),
      ([, group, words]) => [group!, words!.match(/\S+/g) ?? []]
    )
  )

const writeList = (file: string, list: List) =>
  writeFileSync(
    join(previousFolder, file),
    Array.from(list, ([group, words]) => `${[`${group}:`, ...words].join(" ")}\n`).join("")
  )

/** What `promised` has, and `current` lacks. */
export const missingFrom = (current: List, promised: List): ReadonlyArray<string> =>
  [...promised].flatMap(([group, words]) => {
    const found = current.get(group)
    if (found === undefined) return [group]
    return words.filter((word) => !found.includes(word)).map((word) => `${group}: ${word}`)
  })

/** Whether a module has a value at a path such as `CloudNode.layer`. */
export const hasValue = (module: object, name: string): boolean =>
  name.split(".").reduce((outer: any, member) => outer?.[member], module) !== undefined

const manifestOf = (folder: string) =>
  JSON.parse(readFileSync(join(folder, "package.json"), "utf8"))

const isPublic = ({ comment }: Declaration) => !comment.includes("@internal")

/** Includes the members of namespaces, and the documented static members of classes. */
const namesIn = (exports: ReadonlyMap<string, Export>): ReadonlyArray<string> =>
  [...exports].flatMap(([name, target]) => {
    if ("code" in target && !isPublic(target)) return []
    const members =
      "members" in target
        ? namesIn(target.members)
        : splitStatics(target)
            .slice(1)
            .filter(isPublic)
            .map((member) => member.name)
    return [name, ...members.map((member) => `${name}.${member}`)]
  })

/** `SteerRun` is missing, because the manual shows it. */
const dashboardServices =
  /^(DashboardStats|DescribeRun|List(Builds|Jobs|Runs|Schedules)|Steer(Jobs|Message|Queue|Schedule)|SummarizeWork)$/

const isPromised = (entry: string, name: string) =>
  entry === "distri/store"
    ? /^(Command|State|Tree)(\.|$)/.test(name)
    : !dashboardServices.test(name)

export const namesOf = async (folder: string): Promise<List> => {
  const list = new Map<string, ReadonlyArray<string>>()
  const targets = Object.entries<string | { readonly node: string }>(manifestOf(folder).exports)
  for (const [subpath, target] of targets.filter(([key]) => !key.includes("*"))) {
    const entry = `distri${subpath.slice(1)}`
    const file = resolve(folder, typeof target === "string" ? target : target.node)
    const module = await import(pathToFileURL(file).href)
    const names = namesIn(exportsOf(file.replace(/\.js$/, ".d.ts")))
      .filter((name) => isPromised(entry, name))
      .toSorted()
    const values = names.filter((name) => hasValue(module, name))
    list.set(`${entry} values`, values)
    list.set(
      `${entry} types`,
      names.filter((name) => !values.includes(name))
    )
  }
  return list
}

/** Reads the completions for fish, which one process prints for all commands. Global flags are listed once. */
export const flagsOf = (folder: string): List => {
  const bin = join(folder, manifestOf(folder).bin.distri)
  const script = execFileSync(process.execPath, [bin, "--completions", "fish"], {
    encoding: "utf8",
    maxBuffer: Infinity
  })
  const list = new Map<string, Array<string>>()
  for (const [, condition, long, short] of script.matchAll(
    /^complete -c distri -n '([^']*)'(?: -l (\S+)(?: -s (\w))?)?/gm
  )) {
    const words = condition!.match(/(?<=(?<!not )__fish_seen_subcommand_from )[\w-]+/g) ?? []
    const command = ["distri", ...words].join(" ")
    const flags = [long && `--${long}`, short && `-${short}`].filter((flag) => flag !== undefined)
    list.set(command, [...(list.get(command) ?? []), ...flags])
  }
  const global = list.get("distri")!
  for (const [command, flags] of list)
    if (command !== "distri")
      list.set(
        command,
        flags.filter((flag) => !global.includes(flag))
      )
  return list
}

if (import.meta.main) {
  answerHelp()
  const folder = process.argv[2] ?? "node_modules/distri"
  writeList("names.txt", await namesOf(folder))
  writeList("flags.txt", flagsOf(folder))
}
