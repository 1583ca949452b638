/**
 * Converts between the rows of `catalog` and the store's collections. A row has all that a node knows of a collection
 * without asking: its definition, its totals and its build. `Described` is a stored format.
 */
import type * as Base from "@distri/store/state/Base"
import * as Builds from "@distri/store/state/Builds"
import { columnOf } from "@distri/store/state/IndexKeys"
import * as State from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { type Edition, type Node, Table } from "./table.ts"
import type { Described, DescribedCollection, Placed } from "./sql/Described.ts"

export interface Row {
  /** Of the commit that has written it. */
  readonly version: number
  readonly name: string
  /** Undefined if the collection was dropped. */
  readonly described: Described | undefined
}

/** The version of a collection that the engine has made. */
export const editionOf = ({ base }: State.Collection): Edition => (base!.source as Table).edition

/** The collections and builds of `state`, with the rows in place of their earlier ones. */
export const update = (state: State.State, rows: ReadonlyArray<Row>, node: Node): State.State => {
  const edit = Tree.makeEdit()
  let { builds, bytes, collections, documents } = state
  for (const { described, name, version } of rows) {
    const old = Tree.get(collections, name)
    bytes += (described?.bytes ?? 0) - (old?.bytes ?? 0)
    documents += (described?.size ?? 0) - (old?.base!.size ?? 0)
    if (described === undefined) {
      collections = Tree.remove(collections, name, edit)
      builds = Builds.set(builds, name)
      continue
    }
    const { build, number, options } = described
    const edition = { node, number, expires: options.expires, from: version, to: undefined }
    const table = new Table(edition)
    collections = Tree.set(collections, name, toCollection(name, described, table, edition), edit)
    const whole =
      build?._tag === "Running"
        ? { ...build, partial: toCollection(name, build.partial, covered(table, build), edition) }
        : build
    if (whole !== undefined || builds.length > 0) builds = Builds.set(builds, name, whole)
  }
  return { ...state, builds, bytes, collections, documents }
}

const nothing = Tree.empty<string, never>(State.byText)

const baseOf = (source: Base.Source, { size }: Placed): Base.Base => ({
  source,
  size,
  hidden: nothing
})

const toCollection = (
  name: string,
  described: DescribedCollection,
  documents: Base.Source,
  edition: Edition
): State.Collection => ({
  uid: described.uid,
  name,
  options: described.options,
  version: described.version,
  documents: nothing,
  indexes: described.indexes.map((index) => ({
    name: index.name,
    keys: index.keys,
    columns: index.keys.map(columnOf),
    unique: index.unique,
    multi: index.multi,
    shapes: index.shapes,
    entries: nothing,
    bytes: index.bytes,
    base: baseOf(new Table(edition, index), index)
  })),
  bytes: described.bytes,
  footprint: 0,
  sum: described.sum,
  base: baseOf(documents, described)
})

const notScanned = () => {
  throw new Error("ST2: a build reads its documents by id")
}

/** The documents that a build has visited. */
const covered = (table: Table, build: Parameters<typeof Builds.covers>[0]): Base.Source => ({
  get: (id) => (Builds.covers(build, id) ? table.get(id) : null),
  guessed: () => table.guessed(),
  heldMaxBytes: 0,
  scan: notScanned,
  count: notScanned,
  skip: notScanned
})
