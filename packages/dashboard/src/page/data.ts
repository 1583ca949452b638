/** The page Data: the collections at the left, and at the right a table or one document. */
import type { Status } from "../protocol/api.ts"
import { followShapes, keptByKey, type Shapes } from "./dataSource.ts"
import { Table } from "./dataTable.ts"
import { DocumentEditor } from "./document.ts"
import { h, type View } from "./dom.ts"
import { bytes, number } from "./format.ts"
import { href, type OpenPage, type Route } from "./router.ts"
import { empty, muted, section } from "./widgets.ts"

interface Content {
  readonly view: (status: Status, shapes: Shapes) => View
}

const isOfAccounts = (name: string) => name.startsWith("auth-")
const isOfDistri = (name: string) => name.startsWith("distri-")
/** The nodes let nobody read these. */
const isSystem = (name: string) => name.startsWith("distri--")

export const openData: OpenPage = (closed) => {
  const latestShapes = followShapes(closed)
  const keep = keptByKey<Content>(closed)

  const contentOf = (
    collection: string,
    { path, query }: Route,
    status: Status,
    shapes: Shapes
  ) => {
    const [, id] = path
    const shape = shapes.collections.find(({ name }) => name === collection)
    if (id !== undefined || query.has("add"))
      return keep(
        ["document", collection, id, shape],
        (signal) => new DocumentEditor([collection, id], status, shapes, signal)
      )
    const table = { collection, filter: query.get("filter") ?? "", sort: query.get("sort") ?? "" }
    return keep(["table", table], (signal) => new Table(table, signal))
  }

  return {
    view: (status, route) => {
      const shapes = latestShapes()
      if (shapes === undefined) return [h("p", { class: "muted" }, "Reading…")]
      const all = [...shapes.collections, ...status.collections].map(({ name }) => name)
      const names = [...new Set(all)].toSorted()
      const own = names.filter((name) => !isOfAccounts(name) && !isOfDistri(name))
      const chosen = route.path[0] || own[0]
      const content =
        chosen !== undefined && names.includes(chosen)
          ? contentOf(chosen, route, status, shapes)
          : keep(["missing", chosen], () => ({ view: () => missing(chosen) }))
      const list = names.length > 0 && collectionList(status, own, names, chosen)
      return [
        h("div", { id: "data", class: list ? "split" : "" }, list, content.view(status, shapes))
      ]
    }
  }
}

const missing = (name: string | undefined) =>
  section(
    "table",
    "Collections",
    "",
    name === undefined
      ? empty(
          "Your program has no collection that the dashboard may read.",
          "Define one with Collection.make, and list it in the collections of your App."
        )
      : empty(`There is no collection "${name}".`, "Choose one from the list.")
  )

const collectionList = (
  { collections }: Status,
  own: ReadonlyArray<string>,
  names: ReadonlyArray<string>,
  chosen: string | undefined
) => {
  const sizes = new Map(collections.map((each) => [each.name, each]))
  const item = (name: string) => {
    const size = sizes.get(name)
    const content = [h("span", {}, name), muted(number(size?.documents ?? 0))]
    const props = { title: `${name}, ${bytes(size?.bytes ?? 0)}` }
    const current = name === chosen ? "page" : undefined
    return h(
      "li",
      { key: name },
      isSystem(name)
        ? h("div", props, ...content)
        : h("a", { ...props, href: href(["data", name]), "aria-current": current }, ...content)
    )
  }
  const group = (label: string, members: ReadonlyArray<string>) =>
    members.length > 0 &&
    h(
      "details",
      { open: members.includes(chosen ?? "") ? "" : undefined },
      h("summary", {}, `${label} (${members.length})`),
      h("ul", {}, ...members.map(item))
    )
  return h(
    "nav",
    { class: "collections", "aria-label": "Collections" },
    h("ul", {}, ...own.map(item)),
    group("Accounts", names.filter(isOfAccounts)),
    group("Internal", names.filter(isOfDistri))
  )
}
