import { Slab } from "./Slab.ts"

/** The log drops entries in their order, so nearly all of a buffer goes at once. */
const slab = new Slab()

/** A copy of `bytes` for as long as the log holds its entries. */
export const keep = (bytes: Uint8Array): Uint8Array => {
  const copy = slab.take(bytes.length)
  copy.set(bytes)
  return copy
}
