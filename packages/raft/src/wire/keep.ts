const slabBytes = 64 * 1024
const sharedMaxBytes = 8 * 1024

let slab = new Uint8Array(0)
let used = 0

/**
 * A copy of `bytes` for as long as the log holds its entries. Small ones lie side by side: memory of its own
 * takes another 300 bytes each. The log lets go of entries in their order, so nearly all of a slab goes at once.
 */
export const keep = (bytes: Uint8Array): Uint8Array => {
  if (bytes.length > sharedMaxBytes) return new Uint8Array(bytes)
  if (slab.length - used < bytes.length) {
    slab = new Uint8Array(slabBytes)
    used = 0
  }
  const copy = slab.subarray(used, (used += bytes.length))
  copy.set(bytes)
  return copy
}
