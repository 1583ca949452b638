/**
 * Splits a node's heap among its owners. An object belongs to the first owner that reaches it without passing through
 * a function, so a document counts under "documents" although the indexes also refer to it.
 *
 * Owners are recognized by the names of fields and classes. After a rename, their objects count as "the rest".
 */
import type { HeapGraph } from "./heapGraph.ts"

interface Owner {
  readonly name: string
  /** The targets of these fields, in an object that also has the field `beside`. */
  readonly fields?: { readonly names: ReadonlyArray<string>; readonly beside: string }
  readonly classes?: ReadonlyArray<string>
}

const owners: ReadonlyArray<Owner> = [
  { name: "documents", fields: { names: ["documents"], beside: "indexes" } },
  { name: "indexes", fields: { names: ["entries"], beside: "columns" } },
  { name: "full-text indexes", fields: { names: ["postings"], beside: "columns" } },
  { name: "outcomes", fields: { names: ["keys", "keyOrder", "sessions"], beside: "keyOrder" } },
  { name: "change history", classes: ["ChangeRing"] },
  { name: "log", classes: ["Log", "CommittedEntries"] },
  { name: "read sets", classes: ["ReadSet"] }
]

export const ownerNames = [...owners.map(({ name }) => name), "code", "the rest"]

export interface Share {
  objects: number
  bytes: number
}

export const split = (heap: HeapGraph): ReadonlyMap<string, Share> => {
  const shares = new Map(ownerNames.map((name) => [name, { objects: 0, bytes: 0 }]))
  const isCounted = new Uint8Array(heap.size)
  const count = (object: number, name: string) => {
    isCounted[object] = 1
    shares.get(name)!.objects += 1
    shares.get(name)!.bytes += heap.bytesOf(object)
  }
  const { roots, sources } = findRoots(heap)
  for (const [at, { name }] of owners.entries())
    for (const pending = roots[at]!; pending.length > 0;) {
      const object = pending.pop()!
      if (isCounted[object] === 1 || !isData(heap, object)) continue
      count(object, name)
      heap.forEachEdge(object, (target, field) => field === "__proto__" || pending.push(target))
    }
  for (let object = 0; object < heap.size; object += 1) {
    const isCode = codeTypes.has(heap.typeOf(object)) || sources.has(object)
    if (isCounted[object] === 0) count(object, isCode ? "code" : "the rest")
  }
  return shares
}

const codeTypes = new Set(["code", "object shape"])

const isData = (heap: HeapGraph, object: number) => {
  const type = heap.typeOf(object)
  // An object with private methods refers to the scope of its class.
  const isScope = type === "object" && heap.nameOf(object).startsWith("system / Context")
  return type !== "closure" && type !== "synthetic" && !codeTypes.has(type) && !isScope
}

/** For each owner, the objects at which its data begins; and the source texts of the scripts. */
const findRoots = (heap: HeapGraph) => {
  const roots = owners.map((): Array<number> => [])
  const sources = new Set<number>()
  for (let object = 0; object < heap.size; object += 1) {
    const type = heap.typeOf(object)
    if (type === "code")
      heap.forEachEdge(object, (target, field) => field === "source" && sources.add(target))
    if (type !== "object") continue
    const targets = new Map<string, number>()
    heap.forEachEdge(object, (target, field) => targets.set(field, target))
    for (const [at, { classes, fields }] of owners.entries()) {
      if (classes?.includes(heap.nameOf(object)) && !targets.has("constructor"))
        roots[at]!.push(object)
      if (fields === undefined || !targets.has(fields.beside)) continue
      for (const name of fields.names) if (targets.has(name)) roots[at]!.push(targets.get(name)!)
    }
  }
  return { roots, sources }
}
