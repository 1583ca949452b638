/** Reads a V8 heap snapshot into typed arrays. The file is too large for `JSON.parse`. */
import { readFileSync } from "node:fs"

interface Header {
  readonly node_count: number
  readonly edge_count: number
  readonly meta: {
    readonly node_fields: ReadonlyArray<string>
    readonly node_types: readonly [ReadonlyArray<string>]
    readonly edge_types: readonly [ReadonlyArray<string>]
  }
}

/** An object is identified by its position, from 0 to `size`. */
export interface HeapGraph {
  readonly size: number
  /** Such as "object", "string" or "closure". */
  readonly typeOf: (object: number) => string
  /** For the type "object", the name of its constructor. */
  readonly nameOf: (object: number) => string
  readonly bytesOf: (object: number) => number
  /** Visits the strong references. `name` is empty for an element of an array. */
  readonly forEachEdge: (object: number, visit: (target: number, name: string) => void) => void
}

/** An edge is its type, its name and the offset of its target. */
const edgeWidth = 3

export const read = (path: string): HeapGraph => {
  const file = readFileSync(path)
  const headerText = file.toString("latin1", 0, file.indexOf('"nodes":'))
  const header: Header = JSON.parse(`${headerText}"":0}`).snapshot
  const { edge_types, node_fields: fields, node_types } = header.meta
  const [width, size] = [fields.length, header.node_count]
  const nodes = readNumbers(file, '"nodes":[', size * width)
  const edges = readNumbers(file, '"edges":[', header.edge_count * edgeWidth)
  const textAt = readTexts(file)
  const getterOf = (field: string) => {
    const offset = fields.indexOf(field)
    return (object: number) => nodes[object * width + offset]!
  }
  const [type, name, edgeCount] = [getterOf("type"), getterOf("name"), getterOf("edge_count")]
  const firstEdges = new Uint32Array(size + 1)
  for (let at = 0; at < size; at += 1) firstEdges[at + 1] = firstEdges[at]! + edgeCount(at)
  return {
    size,
    typeOf: (object) => node_types[0][type(object)]!,
    nameOf: (object) => textAt(name(object)),
    bytesOf: getterOf("self_size"),
    forEachEdge: (object, visit) => {
      for (let edge = firstEdges[object]!; edge < firstEdges[object + 1]!; edge += 1) {
        const at = edge * edgeWidth
        const kind = edge_types[0][edges[at]!]
        if (kind === "weak" || kind === "shortcut") continue
        const isNumbered = kind === "element" || kind === "hidden"
        visit(edges[at + 2]! / width, isNumbered ? "" : textAt(edges[at + 1]!))
      }
    }
  }
}

const zero = "0".charCodeAt(0)

const readNumbers = (file: Buffer, label: string, count: number): Uint32Array => {
  const numbers = new Uint32Array(count)
  let at = file.indexOf(label) + label.length
  const isDigit = () => file[at]! >= zero && file[at]! <= zero + 9
  for (let filled = 0; filled < count; filled += 1) {
    while (!isDigit()) at += 1
    let number = 0
    for (; isDigit(); at += 1) number = 10 * number + file[at]! - zero
    numbers[filled] = number
  }
  return numbers
}

const [quote, backslash] = ['"'.charCodeAt(0), "\\".charCodeAt(0)]

/** Only the texts that are asked for are decoded, and their escapes stay as they are. */
const readTexts = (file: Buffer): ((index: number) => string) => {
  const label = '"strings":['
  const quotes: Array<number> = []
  for (let at = file.indexOf(label) + label.length; at < file.length; at += 1)
    if (file[at] === backslash) at += 1
    else if (file[at] === quote) quotes.push(at)
  const texts = new Map<number, string>()
  return (index) => {
    const known = texts.get(index)
    if (known !== undefined) return known
    const text = file.toString("latin1", quotes[2 * index]! + 1, quotes[2 * index + 1])
    texts.set(index, text)
    return text
  }
}
