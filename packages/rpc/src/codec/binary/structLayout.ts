/**
 * Writes and reads structs in the compact binary encoding, either by code generated for each struct or by a
 * loop over its properties. The values follow each other in order, without names. This is a wire format.
 *
 * Generated code takes about two thirds of the loop's time, because each of its call sites always calls the
 * same function, which the JIT compiler optimizes. Where a web page's content security policy forbids
 * `new Function`, the loop runs. Both produce the same bytes.
 */
import { fail } from "./compactBytes.ts"
import type { Layout } from "./layouts.ts"

export interface Property {
  /** Never `__proto__`: generated code could not create that property. */
  readonly name: string
  /** If true, a leading byte records whether the property is present. */
  readonly isOptional: boolean
  /** Whether `undefined` is a valid value, so that only the `in` operator detects a missing property. */
  readonly canBeUndefined: boolean
  readonly layout: Layout
}

/** Builds the writer and reader of a struct. The two implementations are `interpreted` and `generated`. */
export type StructLayoutFactory = (properties: ReadonlyArray<Property>) => Layout

type Values = Record<string, unknown>

const requireObject = (value: unknown): void => {
  if (typeof value !== "object" || value === null || Array.isArray(value)) fail()
}

const takesNoBytes = (properties: ReadonlyArray<Property>): boolean =>
  properties.every(({ isOptional, layout }) => !isOptional && layout.isEmpty)

const requiredCount = (properties: ReadonlyArray<Property>): number =>
  properties.reduce((count, { isOptional }) => (isOptional ? count : count + 1), 0)

export const interpreted: StructLayoutFactory = (properties) => ({
  write: (writer, value) => {
    requireObject(value)
    for (const { canBeUndefined, isOptional, layout, name } of properties) {
      // If presence is not checked, a missing property reads as `undefined`, which its layout rejects.
      const checksPresence = isOptional || canBeUndefined
      const isPresent = !checksPresence || name in (value as Values)
      if (isOptional) writer.boolean(isPresent)
      else if (!isPresent) fail()
      if (isPresent) layout.write(writer, (value as Values)[name])
    }
  },
  read: (reader) => {
    reader.container(requiredCount(properties), 0)
    const value: Values = {}
    for (const { isOptional, layout, name } of properties) {
      if (!isOptional || reader.isPresent()) value[name] = layout.read(reader)
    }
    return value
  },
  isEmpty: takesNoBytes(properties)
})

/** Safe from injection: only numbers and JSON-quoted property names are inserted into the source. */
export const generated: StructLayoutFactory = (properties) => {
  const writeSources = properties.map(({ canBeUndefined, isOptional, name }, i) => {
    const key = JSON.stringify(name)
    const write = `writes[${i}](writer, value[${key}])`
    if (isOptional) {
      return `if (${key} in value) { writer.boolean(true); ${write} } else writer.boolean(false)`
    }
    return canBeUndefined ? `if (!(${key} in value)) fail(); ${write}` : write
  })
  // One object literal creates all properties up to the first optional one, which is faster than assignments.
  const firstOptional = properties.findIndex(({ isOptional }) => isOptional)
  const leadingRequiredCount = firstOptional < 0 ? properties.length : firstOptional
  const readSources = properties.map(({ isOptional, name }, i) => {
    const read = `reads[${i}](reader)`
    if (i < leadingRequiredCount) return `${JSON.stringify(name)}: ${read}`
    return `${isOptional ? "if (reader.isPresent()) " : ""}value[${JSON.stringify(name)}] = ${read}`
  })
  return {
    write: compile<Layout["write"]>(
      `(writer, value) => { requireObject(value); ${writeSources.join("; ")} }`,
      { writes: properties.map(({ layout }) => layout.write), requireObject, fail }
    ),
    read: compile<Layout["read"]>(
      `(reader) => {
        reader.container(${requiredCount(properties)}, 0)
        const value = { ${readSources.slice(0, leadingRequiredCount).join(", ")} }
        ${readSources.slice(leadingRequiredCount).join("; ")}
        return value
      }`,
      { reads: properties.map(({ layout }) => layout.read) }
    ),
    isEmpty: takesNoBytes(properties)
  }
}

const compile = <A>(code: string, bindings: Record<string, unknown>): A =>
  // eslint-disable-next-line no-new-func -- see `generated`
  new Function(...Object.keys(bindings), `"use strict"; return ${code}`)(
    ...Object.values(bindings)
  ) as A

const canGenerateCode = (): boolean => {
  try {
    return compile("true", {})
  } catch {
    return false
  }
}

/** Generated code where it is allowed, otherwise the loop. */
export const structLayout: StructLayoutFactory = canGenerateCode() ? generated : interpreted
