/**
 * Writes and reads structs, either by code generated for each struct or by a loop over its properties.
 *
 * Generated code takes about two thirds of the time, because each call in it always has the same target. Where
 * the content security policy of a page forbids it, the loop runs. Both produce the same bytes.
 */
import { fail } from "./compactBytes.ts"
import type { Layout } from "./layouts.ts"

export interface Property {
  /** Never `__proto__`: generated code could not create that property. */
  readonly name: string
  /** If true, a leading byte records whether the property is present. */
  readonly isOptional: boolean
  /** If so, reading the property does not show whether it exists. */
  readonly canBeUndefined: boolean
  readonly layout: Layout
}

export type ObjectCode = (properties: ReadonlyArray<Property>) => Layout

type Values = Record<string, unknown>

const requireObject = (value: unknown): void => {
  if (typeof value !== "object" || value === null || Array.isArray(value)) fail()
}

const isEmpty = (properties: ReadonlyArray<Property>): boolean =>
  properties.every(({ isOptional, layout }) => !isOptional && layout.isEmpty)

export const interpreted: ObjectCode = (properties) => ({
  write: (writer, value) => {
    requireObject(value)
    for (const { canBeUndefined, isOptional, layout, name } of properties) {
      const isThere = !(isOptional || canBeUndefined) || name in (value as Values)
      if (isOptional) writer.boolean(isThere)
      else if (!isThere) fail()
      if (isThere) layout.write(writer, (value as Values)[name])
    }
  },
  read: (reader) => {
    const value: Values = {}
    for (const { isOptional, layout, name } of properties) {
      if (!isOptional || reader.boolean()) value[name] = layout.read(reader)
    }
    return value
  },
  isEmpty: isEmpty(properties)
})

/** The source contains only indexes and quoted names; everything else is a parameter. */
export const generated: ObjectCode = (properties) => {
  const writes = properties.map(({ canBeUndefined, isOptional, name }, i) => {
    const key = JSON.stringify(name)
    const write = `writes[${i}](writer, value[${key}])`
    if (isOptional) {
      return `if (${key} in value) { writer.boolean(true); ${write} } else writer.boolean(false)`
    }
    return canBeUndefined ? `if (!(${key} in value)) fail(); ${write}` : write
  })
  // One literal creates all properties up to the first optional one, which is faster than assignments.
  const optional = properties.findIndex(({ isOptional }) => isOptional)
  const required = optional < 0 ? properties.length : optional
  const reads = properties.map(({ isOptional, name }, i) => {
    const read = `reads[${i}](reader)`
    if (i < required) return `${JSON.stringify(name)}: ${read}`
    return `${isOptional ? "if (reader.boolean()) " : ""}value[${JSON.stringify(name)}] = ${read}`
  })
  return {
    write: compile<Layout["write"]>(
      `(writer, value) => { requireObject(value); ${writes.join("; ")} }`,
      { writes: properties.map(({ layout }) => layout.write), requireObject, fail }
    ),
    read: compile<Layout["read"]>(
      `(reader) => {
        const value = { ${reads.slice(0, required).join(", ")} }
        ${reads.slice(required).join("; ")}
        return value
      }`,
      { reads: properties.map(({ layout }) => layout.read) }
    ),
    isEmpty: isEmpty(properties)
  }
}

const compile = <A>(code: string, given: Record<string, unknown>): A =>
  // eslint-disable-next-line no-new-func -- see `generated`
  new Function(...Object.keys(given), `"use strict"; return ${code}`)(...Object.values(given)) as A

const allowsCode = (): boolean => {
  try {
    return compile("true", {})
  } catch {
    return false
  }
}

/** Generated code where it is allowed, otherwise the loop. */
export const objectCode: ObjectCode = allowsCode() ? generated : interpreted
