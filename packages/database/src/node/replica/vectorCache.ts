/** Counts and limits the memory in which the store caches packed vectors, for the whole process (VE12). */
import { setAllocator } from "@distri/store/vector/blocks"

let usedBytes = 0
/** Only the garbage collector knows when no state has a block any more. */
const collected = new FinalizationRegistry<number>((bytes) => (usedBytes -= bytes))

/** Includes unused blocks that have not been collected yet. */
export const cachedBytes = (): number => usedBytes

/** Applies from the next block on. */
export const limitCache = (bytesMax: number): void =>
  setAllocator((bytes) => {
    if (usedBytes + bytes > bytesMax) return undefined
    const rows = new Uint8Array(bytes)
    usedBytes += bytes
    collected.register(rows, bytes)
    return rows
  })
