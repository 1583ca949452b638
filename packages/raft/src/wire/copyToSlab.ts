/** Copies entry data out of short-lived buffers. */
import { Slab } from "./Slab.ts"

/**
 * The copies share large buffers. That wastes little: the log compacts entries in order, so the copies in
 * one buffer are freed at about the same time.
 */
const slab = new Slab()

/** Returns a copy of `bytes` that the log can retain. */
export const copyToSlab = (bytes: Uint8Array): Uint8Array => {
  const copy = slab.allocate(bytes.length)
  copy.set(bytes)
  return copy
}
