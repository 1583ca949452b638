/** Decides on which page of the API reference each name stands. */
import { basename } from "node:path"
import {
  type Declaration,
  type Export,
  exportsOf,
  headerOf,
  referencesOf
} from "../declarations.ts"
import { entryPoints } from "../entryPoints.ts"
import {
  large,
  opaqueNames,
  pageCategories,
  pageNames,
  pagesOfModules,
  purposes
} from "./contents.ts"
import { markdownOf, splitStatics } from "./text.ts"

export interface Page {
  readonly file: string
  readonly title: string
  readonly specifier: string
  readonly items: Array<Item>
}

/** A heading of a page. */
export interface Item {
  /** As a program writes it: `Query.make`. */
  readonly name: string
  readonly page: Page
  readonly anchor: string
  readonly text: string
  /** Absent for a namespace, and for a second name. */
  readonly declaration?: Declaration
  /** For a second name of something, the first. */
  readonly sameAs?: Item
  /** Whether a program can import it. Other types are shown because an export refers to them. */
  readonly isExported: boolean
}

export const pages = new Map<string, Page>()
/** Where each declaration and namespace is shown. */
export const homes = new Map<Export, Item>()

const pageOf = (specifier: string, title = specifier) => {
  const part = title === specifier ? "" : `.${title.replaceAll(" ", "-")}`
  const file = `${specifier.replaceAll("/", "-")}${part}.md`
  if (!pages.has(file)) pages.set(file, { file, title, specifier, items: [] })
  return pages.get(file)!
}

const slugOf = (heading: string) => heading.toLowerCase().replaceAll(/[^\w ]/g, "")

/** An item that its page is named after has the title as its heading. */
export const isTitle = ({ name, page }: Pick<Item, "name" | "page">) => name === page.title

const add = (item: Omit<Item, "anchor">) => {
  const { items, title } = item.page
  const headings = [title, ...items.filter((one) => !isTitle(one)).map(({ name }) => name)]
  const slug = slugOf(item.name)
  const repeats = isTitle(item) ? 0 : headings.filter((one) => slugOf(one) === slug).length
  const added = { ...item, anchor: repeats > 0 ? `${slug}-${repeats}` : slug }
  items.push(added)
  return added
}

export const isInternal = (text: string) => /@internal|\*\*Internal\./.test(text)

/** A module that is named after a declaration introduces it in its header. */
const commentsOf = (target: Export) => {
  if ("members" in target) return [headerOf(target.file)]
  const isNamesake = target.file.toLowerCase().endsWith(`/${target.name.toLowerCase()}.d.ts`)
  return isNamesake ? [headerOf(target.file), target.comment] : [target.comment]
}

/** A page begins with its own name. Internal names come last, so one is never the home of a declaration. */
const keyOf = ([name, target]: readonly [string, Export]) => {
  const isLast = "code" in target && isInternal(target.comment)
  return `${isLast ? 2 : pageNames.includes(name) ? 0 : 1}${name.toLowerCase()} ${name}`
}

const sorted = (exports: ReadonlyMap<string, Export>) =>
  [...exports].toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))

const place = (page: Page, name: string, target: Export, isExported = true) => {
  const sameAs = homes.get(target)
  if (sameAs !== undefined) return void add({ name, page, text: "", sameAs, isExported })
  // Within a namespace, the header has been shown already.
  const comments =
    "code" in target && (name.includes(".") || !isExported) ? [target.comment] : commentsOf(target)
  const text = [...new Set(comments.map(markdownOf))].filter(Boolean).join("\n\n")
  if ("members" in target) {
    homes.set(target, add({ name, page, text, isExported }))
    for (const [inner, member] of sorted(target.members)) place(page, `${name}.${inner}`, member)
    return
  }
  const [declaration, ...statics] = splitStatics(target)
  homes.set(target, add({ name, page, text, declaration, isExported }))
  for (const one of statics) place(page, `${name}.${one.name}`, one, isExported)
}

const placeEntryPoint = (specifier: string, exports: ReadonlyMap<string, Export>) => {
  const titleOf = (name: string, target: Export) => {
    if ("members" in target) return large.has(specifier) && !homes.has(target) ? name : undefined
    if (specifier !== "distri") return undefined
    const category = /@category (\w+)/.exec(target.comment)?.[1] ?? ""
    return (
      pageNames.find((first) => exports.get(first)!.file === target.file) ??
      pagesOfModules[basename(target.file, ".d.ts")] ??
      pageCategories[category]
    )
  }
  pageOf(specifier)
  for (const [name, one] of sorted(exports)) place(pageOf(specifier, titleOf(name, one)), name, one)
}

/** A conditional type is a computation for the compiler, and tells a reader nothing. */
const isConditional = ({ code }: Declaration) =>
  code.startsWith("type ") && /\bextends\b[^]*\s\?\s/.test(code.replaceAll(/\/\*[^]*?\*\//g, ""))

/** Appends the types that a page refers to, and that no page has. */
const placeUnexported = (page: Page) => {
  const reached = new Set(
    page.items.flatMap(({ declaration, name, text }) =>
      declaration && !isInternal(text) && !opaqueNames.has(name) ? [declaration] : []
    )
  )
  // The loop also visits what it adds.
  for (const declaration of reached)
    for (const target of referencesOf(declaration)) {
      if (homes.has(target) || !/^(interface|type) /.test(target.code)) continue
      reached.add(target)
      if (!isConditional(target)) place(page, target.name, target, false)
    }
}

const order = Object.keys(purposes)
for (const { declarations, specifier } of entryPoints.toSorted(
  (a, b) => order.indexOf(a.specifier) - order.indexOf(b.specifier)
)) {
  if (!order.includes(specifier)) throw new Error(`add ${specifier} to scripts/api/contents.ts`)
  placeEntryPoint(specifier, exportsOf(declarations))
}
// The pages of a large entry point get a shared type before its remainder does.
const [remainders, others] = [true, false].map((is) =>
  [...pages.values()].filter(({ title }) => large.has(title) === is)
)
for (const page of [...others!, ...remainders!]) placeUnexported(page)
