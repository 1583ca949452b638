/** Reads what a module exports from the declarations of `tsc -b`, where each statement begins a line. */
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join, relative, resolve } from "node:path"

/** All statements of one file that declare a name, such as a `const` and its `type`. */
export interface Declaration {
  readonly file: string
  readonly name: string
  readonly comment: string
  readonly code: string
}

/** A module that is exported or imported under one name. */
export interface Namespace {
  readonly file: string
  readonly members: ReadonlyMap<string, Export>
}

export type Export = Declaration | Namespace

/** Memoizes by file, so that a declaration is one object however it is reached. */
const perFile = <A>(read: (file: string) => A) => {
  const known = new Map<string, A>()
  return (file: string) => known.get(file) ?? known.set(file, read(file)).get(file)!
}

export const docComment = /\/\*\*(?:(?!\*\/)[^])*\*\//
const statement = new RegExp(
  String.raw`^(?:(${docComment.source})\s*)?([a-z].*(?:\n[^a-z/\n].*)*)`,
  "gm"
)

const statementsOf = perFile((file) =>
  [...readFileSync(file, "utf8").matchAll(statement)].map(([, comment = "", code = ""]) => ({
    comment,
    code,
    name: /^(?:export )?(?:declare )?(?:abstract )?(?:const|let|class|function|interface|type|namespace) ([\w$]+)/.exec(
      code
    )?.[1]
  }))
)

const declarationsOf = perFile((file) => {
  const declarations = new Map<string, Declaration>()
  for (const { name } of statementsOf(file)) {
    if (name === undefined) continue
    const parts = statementsOf(file).filter((part) => [name, `${name}_base`].includes(part.name!))
    const comment = [...new Set(parts.map((part) => part.comment))].join("\n")
    const code = parts.map((part) => part.code.replace(/^(export )?(declare )?/, "")).join("\n")
    declarations.set(name, { file, name, comment, code: code.replaceAll(/^ *private .*\n/gm, "") })
  }
  return declarations
})

/** The comment at the top of the source of a file of declarations. */
export const headerOf = (file: string) => {
  const source = readFileSync(file.replace("/dist/", "/src/").replace(/\.d\.ts$/, ".ts"), "utf8")
  return source.startsWith("/**") ? docComment.exec(source)![0] : ""
}

export const isOwn = (specifier: string) => /^(\.|@distri\/)/.test(specifier)

const namespaceOf = perFile((file): Namespace => ({ file, members: exportsOf(file) }))

const imported = (specifier: string, importer: string) => {
  const source = specifier.startsWith(".")
    ? join(dirname(importer), specifier)
    : relative(".", createRequire(resolve(importer)).resolve(specifier)).replace("/src/", "/dist/")
  return namespaceOf(source.replace(/\.[jt]s$/, ".d.ts"))
}

/** The items of `{ a, type b as c }`, as pairs of the name inside and the name outside. */
const itemsOf = (list: string) =>
  [...list.matchAll(/(?:type )?([\w$]+)(?: as ([\w$]+))?/g)].map(
    ([, inner, outer]) => [inner!, outer ?? inner!] as const
  )

/** What `name` means in a file, if Distri declares it. */
const lookUp = (file: string, name: string): Export | undefined => {
  const own = declarationsOf(file).get(name)
  if (own !== undefined) return own
  for (const { code } of statementsOf(file)) {
    const [, whole, list = "", specifier = ""] =
      /^import (?:type )?(?:\* as (\S+)|\{(.*)\}) from "(.*)"/.exec(code) ?? []
    if (!isOwn(specifier)) continue
    if (whole === name) return imported(specifier, file)
    const [inner] = itemsOf(list).find(([, outer]) => outer === name) ?? []
    if (inner !== undefined) return imported(specifier, file).members.get(inner)
  }
  return undefined
}

const onlyTypes = ({ file, members }: Namespace): Namespace => ({
  file,
  members: new Map(
    [...members].filter(
      ([, target]) => "members" in target || /^(class|interface|type) /m.test(target.code)
    )
  )
})

export const exportsOf = (file: string): ReadonlyMap<string, Export> => {
  const exported = new Map<string, Export>()
  for (const { code, name } of statementsOf(file)) {
    if (name !== undefined && code.startsWith("export ")) exported.set(name, lookUp(file, name)!)
    const [isForward, typeOnly, namespace, list, specifier] =
      /^export (type )?(?:\*(?: as (\S+))?|\{([^]*)\})(?: from "(.*)")?;/.exec(code) ?? []
    if (isForward === undefined) continue
    const source = specifier === undefined ? undefined : imported(specifier, file)
    if (list === undefined) {
      const whole = typeOnly ? onlyTypes(source!) : source!
      if (namespace !== undefined) exported.set(namespace, whole)
      else for (const [outer, member] of whole.members) exported.set(outer, member)
    } else
      for (const [inner, outer] of itemsOf(list)) {
        const target = source?.members.get(inner) ?? lookUp(file, inner)
        if (target === undefined) throw new Error(`${file} exports ${inner}, which was not found`)
        exported.set(outer, target)
      }
  }
  return exported
}

/** The declarations of Distri that a declaration refers to. */
export const referencesOf = ({ code, file }: Declaration): ReadonlySet<Declaration> => {
  const references = new Set<Declaration>()
  // Comments and strings are matched to skip them. The name of a property or parameter has a colon.
  for (const [, specifier, name, member] of code.matchAll(
    /\/\*[^]*?\*\/|(?:import\("(.*?)"\)\.|(?<=typeof )|\b(?=[A-Z]))([\w$]+)\b(?!\??:)(?:\.([\w$]+))?|".*?"/g
  )) {
    if (name === undefined || (specifier !== undefined && !isOwn(specifier))) continue
    const found = specifier ? imported(specifier, file).members.get(name) : lookUp(file, name)
    const target = found && "members" in found ? found.members.get(member!) : found
    if (target !== undefined && "code" in target) references.add(target)
  }
  return references
}
