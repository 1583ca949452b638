/**
 * Scores many vectors at once, with the SIMD instructions of WebAssembly (`kernel/products.wat`).
 *
 * The rows are copied into the kernel's memory for each call. So they are ordinary byte arrays, which states can share
 * and the garbage collector frees. A runtime without WebAssembly gets the same scores from JavaScript.
 */
import { dimensionsMax } from "../command/Limits.ts"
import * as Base64 from "../value/Base64.ts"
import { isLittleEndian } from "../value/ByteOrder.ts"
import type { Near } from "./Near.ts"
import { base64 } from "./products.generated.ts"
import { cosine, cosineTo } from "./Vector.ts"

/** Writes the cosine of each row to `scores`. `rows` has vectors of the query's dimensions, one after the other. */
type ScoreRows = (
  query: Pick<Near, "square" | "vector">,
  rows: Uint8Array,
  scores: Float64Array
) => void

/** @category combinators */
export const scoreRows: ScoreRows = (query, rows, scores) =>
  (chosen ??= inWebAssembly() ?? inJavaScript)(query, rows, scores)

let chosen: ScoreRows | undefined

/** @category combinators */
export const inJavaScript: ScoreRows = ({ square, vector }, rows, scores) => {
  for (let at = 0; at * vector.length < rows.length; at += 1) {
    const row = rows.subarray(at * vector.length, (at + 1) * vector.length)
    scores[at] = cosineTo(vector, square, row)
  }
}

// The kernel's memory has the query, then two sums for each row, and then the rows.
const rowsAtOnceMax = 1024
const sumsAt = 2 * dimensionsMax
const rowsAt = sumsAt + 8 * rowsAtOnceMax

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer }
  readonly products: (rowsAt: number, count: number, dimensions: number, sumsAt: number) => void
}

declare const WebAssembly: {
  readonly Module: new (binary: Uint8Array) => object
  readonly Instance: new (module: object) => { readonly exports: Exports }
}

const instantiate = (): Exports | undefined => {
  try {
    return new WebAssembly.Instance(new WebAssembly.Module(Base64.decode(base64)!)).exports
  } catch {
    // The runtime has no WebAssembly or no SIMD, or it forbids compilation.
    return undefined
  }
}

/** Undefined if the runtime cannot run the kernel. @category constructors */
export const inWebAssembly = (): ScoreRows | undefined => {
  // The memory of WebAssembly is little-endian on every CPU, but the views below are not.
  const kernel = isLittleEndian ? instantiate() : undefined
  if (kernel === undefined) return undefined
  const { memory, products } = kernel
  const query = new Int16Array(memory.buffer, 0, dimensionsMax)
  const sums = new Int32Array(memory.buffer, sumsAt, 2 * rowsAtOnceMax)
  const scratch = new Uint8Array(memory.buffer, rowsAt)
  let loaded: Uint8Array | undefined
  return ({ square, vector }, rows, scores) => {
    const dimensions = vector.length
    if (loaded !== vector) query.set(new Int8Array((loaded = vector)))
    const total = rows.length / dimensions
    const atOnce = Math.min(rowsAtOnceMax, Math.floor(scratch.length / dimensions))
    for (let first = 0; first < total; first += atOnce) {
      const count = Math.min(atOnce, total - first)
      scratch.set(
        count === total ? rows : rows.subarray(first * dimensions, (first + count) * dimensions)
      )
      products(rowsAt, count, dimensions, sumsAt)
      for (let at = 0; at < count; at += 1)
        scores[first + at] = cosine(sums[2 * at]!, square, sums[2 * at + 1]!)
    }
  }
}
