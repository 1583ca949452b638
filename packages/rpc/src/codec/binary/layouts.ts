/**
 * The writer and reader for each kind of value in the binary encoding of `CompactCodec.ts`. The bytes are a
 * wire format, and must not change.
 */
import type * as SchemaAST from "effect/SchemaAST"
import { fail, type Reader, type Writer } from "./compactBytes.ts"

/** If the value or the bytes do not match the layout, `write` and `read` call `fail`, which throws. */
export interface Layout {
  readonly write: (writer: Writer, value: unknown) => void
  readonly read: (reader: Reader) => unknown
  /** Whether values take no bytes at all, as literals do. */
  readonly isEmpty: boolean
}

export const number: Layout = {
  write: (writer, value) => (typeof value === "number" ? writer.number(value) : fail()),
  read: (reader) => reader.number(),
  isEmpty: false
}

export const text: Layout = {
  write: (writer, value) => (typeof value === "string" ? writer.text(value) : fail()),
  read: (reader) => reader.text(),
  isEmpty: false
}

export const boolean: Layout = {
  write: (writer, value) => (typeof value === "boolean" ? writer.boolean(value) : fail()),
  read: (reader) => reader.boolean(),
  isEmpty: false
}

export const binary: Layout = {
  write: (writer, value) => (value instanceof Uint8Array ? writer.binary(value) : fail()),
  read: (reader) => new Uint8Array(reader.binaryView()),
  isEmpty: false
}

/** Like `binary`, but reads a view of the message instead of a copy. */
export const binaryView: Layout = { ...binary, read: (reader) => reader.binaryView() }

/** `Schema.Void` accepts every value, and encodes it as `undefined`. */
export const voidLayout: Layout = { write: () => {}, read: () => undefined, isEmpty: true }

/**
 * Always fails, so that `CompactCodec` falls back to Effect's Schema codec to convert the value. Used for the
 * classes in a union, which are typically rare errors.
 */
export const fallback: Layout = { write: fail, read: fail, isEmpty: false }

export const constant = (expected: unknown): Layout => ({
  write: (_, value) => (value === expected ? undefined : fail()),
  read: () => expected,
  isEmpty: true
})

export const tuple = (elements: ReadonlyArray<Layout>): Layout => ({
  write: (writer, value) => {
    if (!Array.isArray(value) || value.length !== elements.length) return fail()
    for (let i = 0; i < elements.length; i++) elements[i]!.write(writer, value[i])
  },
  read: (reader) => {
    reader.container(elements.length, 0)
    return elements.map(({ read }) => read(reader))
  },
  isEmpty: elements.every(({ isEmpty }) => isEmpty)
})

/** An array with fixed leading `elements`, as in a tuple, followed by any number of values of `item`. */
export const array = (elements: ReadonlyArray<Layout>, item: Layout): Layout => {
  const { read, write } = item.isEmpty ? withPaddingByte(item) : item
  const leading = tuple(elements)
  return {
    write: (writer, value) => {
      if (!Array.isArray(value) || value.length < elements.length) return fail()
      if (elements.length > 0) leading.write(writer, value.slice(0, elements.length))
      writer.number(value.length - elements.length)
      for (let i = elements.length; i < value.length; i++) write(writer, value[i])
    },
    read: (reader) => {
      const values = elements.length > 0 ? (leading.read(reader) as Array<unknown>) : []
      const count = reader.count()
      reader.container(0, count)
      for (let i = 0; i < count; i++) values.push(read(reader))
      return values
    },
    isEmpty: false
  }
}

/**
 * Adds a byte to items that take none. Otherwise a tiny message could make the reader create millions of
 * items.
 */
const withPaddingByte = ({ read, write }: Layout): Layout => ({
  write: (writer, value) => {
    writer.number(0)
    write(writer, value)
  },
  read: (reader) => (reader.number() === 0 ? read(reader) : fail()),
  isEmpty: false
})

/** An object with any keys: their count, then each key and its value in the given layout. */
export const record = ({ read, write }: Layout): Layout => ({
  write: (writer, value) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return fail()
    const keys = Object.keys(value)
    writer.number(keys.length)
    for (const key of keys) {
      writer.text(key)
      write(writer, (value as Record<string, unknown>)[key])
    }
  },
  read: (reader) => {
    const values: Record<string, unknown> = {}
    const count = reader.count()
    // An entry of a hash table takes as much as three members.
    reader.container(3 * count, 0)
    for (let i = 0; i < count; i++) {
      const key = reader.text()
      const value = read(reader)
      // An assignment to `__proto__` would set the prototype.
      if (key === "__proto__") {
        const descriptor = { value, configurable: true, enumerable: true, writable: true }
        Object.defineProperty(values, key, descriptor)
      } else values[key] = value
    }
    // Fewer keys than announced means a duplicate key.
    return Object.keys(values).length === count ? values : fail()
  },
  isEmpty: false
})

/** One byte for the member's index, then the member. `select` returns the index for a value, or -1. */
export const union = (
  members: ReadonlyArray<Layout>,
  select: (value: unknown) => number
): Layout => ({
  write: (writer, value) => {
    const index = select(value)
    const member = members[index] ?? fail()
    writer.byte(index)
    member.write(writer, value)
  },
  read: (reader) => (members[reader.byte()] ?? fail()).read(reader),
  isEmpty: false
})

/** Wraps a layout so that it also fails for values that do not pass the filters of the schema `ast`. */
export const withFilters = (
  { isEmpty, read, write }: Layout,
  ast: SchemaAST.AST,
  filters: ReadonlyArray<SchemaAST.Filter<unknown>>
): Layout => ({
  write: (writer, value) => {
    write(writer, value)
    for (let i = 0; i < filters.length; i++) {
      if (filters[i]!.run(value, ast, parseOptions) !== undefined) fail()
    }
  },
  read: (reader) => {
    const value = read(reader)
    for (let i = 0; i < filters.length; i++) {
      if (filters[i]!.run(value, ast, parseOptions) !== undefined) fail()
    }
    return value
  },
  isEmpty
})

const parseOptions: SchemaAST.ParseOptions = {}
