/**
 * Counts, for each path of an index, the documents whose value there is an array, holds one, or is null.
 *
 * The keys of an index do not show these: an element looks like a plain value, and a missing field like null.
 * The planner needs them to know which ranges hold each document once, and in sort order. Unlike `Index.multi`,
 * the counts follow from the present documents, so they are in no snapshot and no digest.
 */
import type { Value } from "../value/Value.ts"

/** What a document has at a path. Each is a bit of a `Mask`. @category models */
export type Shape = typeof several | typeof nestedArray | typeof storedNull

/** The path ends at an array, passes through one, or indexes `$suffixes`. @category models */
export const several = 0
/** An array has an element that is an array. @category models */
export const nestedArray = 1
/** A value or an element is null, as opposed to missing. @category models */
export const storedNull = 2

const shapesPerPath = 3

/** The shapes of one document, at all paths of an index. 0 for most documents. @category models */
export type Mask = number

/** For each bit of a `Mask`, the number of documents that have it. @category models */
export type Shapes = ReadonlyArray<number>

/** @category constructors */
export const none = (pathCount: number): Shapes =>
  Array.from({ length: pathCount * shapesPerPath }, () => 0)

/** @category constructors */
export const maskOf = (pathAt: number, shape: Shape): Mask => 1 << (pathAt * shapesPerPath + shape)

/** The mask of a path that has reached several values. @category constructors */
export const maskOfSeveral = (pathAt: number, reached: ReadonlyArray<Value | undefined>): Mask => {
  let mask = maskOf(pathAt, several)
  for (const value of reached)
    for (const item of Array.isArray(value) ? value : [value])
      if (item === null) mask |= maskOf(pathAt, storedNull)
      else if (Array.isArray(item)) mask |= maskOf(pathAt, nestedArray)
  return mask
}

/** The counts after a document has changed. A document that is absent has the mask 0. @category combinators */
export const replace = (shapes: Shapes, before: Mask, after: Mask): Shapes =>
  before === after
    ? shapes
    : shapes.map((count, bit) => count - ((before >> bit) & 1) + ((after >> bit) & 1))

/** Whether any document has `shape` at the index's path number `pathAt`. @category predicates */
export const has = (shapes: Shapes, pathAt: number, shape: Shape): boolean =>
  shapes[pathAt * shapesPerPath + shape]! > 0
