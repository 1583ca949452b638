/** Reads what a module exports from the declarations of `tsc -b`, where each statement begins a line. */
import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"

/** A module's exported names, each with its declaration. */
type Exports = Map<string, string>

const statementsOf = (file: string): ReadonlyArray<string> =>
  readFileSync(file, "utf8")
    .replaceAll(/\/\*\*[^]*?\*\/\s*|^\/\/.*/gm, (comment) =>
      comment.includes("@deprecated") ? "/** @deprecated */ " : ""
    )
    .replaceAll(/import\("(?:[^"]*\/)?([^"/.]+)(?:\.\w+)?"\)/g, "$1")
    .replaceAll(/^ *private .*\n/gm, "")
    .split(/\n(?=[a-z/])/)
    .map((statement) => statement.trim())

const declarationsFile = (specifier: string, importer: string) => {
  const [, name, module = "index"] = /^@distri\/(\w+)(?:\/(.*))?/.exec(specifier) ?? []
  return name === undefined
    ? join(dirname(importer), specifier.replace(/\.ts$/, ".d.ts"))
    : `packages/${name}/dist/${module}.d.ts`
}

const declaredName = (statement: string) =>
  /^(?:\/\*\* @deprecated \*\/ )?(?:export )?(?:declare )?(?:abstract )?(?:const|let|class|function|interface|type|namespace) ([\w$]+)/.exec(
    statement
  )?.[1]

const asNamespace = (name: string, members: Exports) =>
  `namespace ${name} {\n${render(members).replaceAll(/^(?=.)/gm, "    ")}\n}`

export const render = (exported: Exports) =>
  [...exported.keys()]
    .toSorted()
    .map((name) => exported.get(name))
    .join("\n")

/** The items of `{ a, type b as c }`, as pairs of the name inside and the name outside. */
const itemsOf = (list: string) =>
  [...list.matchAll(/(?:type )?([\w$]+)(?: as ([\w$]+))?/g)].map(
    ([, inner, outer]) => [inner!, outer ?? inner!] as const
  )

export const exportsOf = (file: string): Exports => {
  const statements = statementsOf(file)
  const from = (specifier: string) => exportsOf(declarationsFile(specifier, file))
  /** The declaration of `name` in this file or in the one that it is imported from. */
  const local = (name: string): string => {
    const own = statements.filter((one) => [name, `${name}_base`].includes(declaredName(one)!))
    if (own.length > 0) return own.join("\n").replaceAll(/\b(export|declare) /g, "")
    for (const statement of statements) {
      const [, whole, list = "", specifier] =
        /^import (?:type )?(?:\* as (\S+)|\{(.*)\}) from "(.*)"/.exec(statement) ?? []
      if (whole === name) return asNamespace(name, from(specifier!))
      const imported = itemsOf(list).find(([, outer]) => outer === name)
      if (imported !== undefined) return from(specifier!).get(imported[0])!
    }
    throw new Error(`${file} exports ${name}, but its declaration was not found`)
  }

  const exported: Exports = new Map()
  for (const statement of statements) {
    const name = declaredName(statement)
    const [isForward, typeOnly, namespace, list, specifier] =
      /^(?:\/\*.*\*\/ )?export (type )?(?:\*(?: as (\S+))?|\{([^]*)\})(?: from "(.*)")?;/.exec(
        statement
      ) ?? []
    if (name !== undefined && /^(\/\*.*\*\/ )?export /.test(statement))
      exported.set(name, local(name))
    else if (isForward === undefined) continue
    else if (namespace !== undefined)
      exported.set(namespace, asNamespace(namespace, from(specifier!)))
    else {
      const source = specifier === undefined ? undefined : from(specifier)
      const items =
        list === undefined ? [...source!.keys()].map((one) => [one, one]) : itemsOf(list)
      for (const [inner, outer] of items) {
        const declaration = source?.get(inner!) ?? local(inner!)
        const isHidden = typeOnly && list === undefined && declaration.startsWith("const ")
        if (!isHidden)
          exported.set(outer!, inner === outer ? declaration : `/** as ${outer} */ ${declaration}`)
      }
    }
  }
  return exported
}
