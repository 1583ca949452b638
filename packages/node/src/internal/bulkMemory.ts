/// <reference lib="es2024.arraybuffer" />
/**
 * Keeps the garbage collector out of the way of large bodies.
 *
 * The V8 of Node.js 24 collects its whole heap after every 20 to 60 MB of new buffers, which takes longer than
 * receiving them. So spent buffers are freed at once, and a process that has received much bulk lets V8 count
 * buffers with its heap. That doubles the speed, for about 100 MB.
 */
import * as v8 from "node:v8"

const flag = "external-memory-accounted-in-global-limit"

const maySet =
  // Another V8 may not know the flag, and would print an error.
  process.versions.v8.startsWith("13.6.") &&
  // Buffers of more than twice the limit of the heap would make V8 collect without a pause.
  v8.getHeapStatistics().heap_size_limit >= 2 ** 31 &&
  !process.execArgv.some((given) => given.includes(flag))

let bytesUntilSet = maySet ? 128 * 1024 * 1024 : Infinity

/** So many bytes of a large frame have arrived. */
export const count = (bytes: number): void => {
  bytesUntilSet -= bytes
  if (bytesUntilSet > 0) return
  bytesUntilSet = Infinity
  v8.setFlagsFromString(`--${flag}`)
}

/** Frees the memory of a spent chunk, unless it is part of a larger buffer. */
export const free = ({ buffer, length }: Uint8Array): void => {
  if (buffer instanceof ArrayBuffer && buffer.byteLength === length) buffer.transfer(0)
}
