/// <reference lib="es2024.arraybuffer" />
/**
 * Reduces garbage collection while large requests or replies are received.
 *
 * In Node.js 24, V8 runs a full collection after every 20 to 60 MB of new buffers, which takes longer than
 * receiving them. So consumed buffers are freed immediately, and after 128 MiB of large frames a V8 flag is
 * set that counts buffers as part of the heap. This doubles throughput and costs about 100 MB of memory.
 */
import * as v8 from "node:v8"
import { maySet, setFlag } from "./v8Flags.ts"

const flag = "external-memory-accounted-in-global-limit"

/** With the flag, V8 collects continuously once buffers exceed twice the heap limit. */
const maySetFlag = maySet(flag) && v8.getHeapStatistics().heap_size_limit >= 2 ** 31

/** `Infinity` if the flag must not be set, or is already set. */
let bytesUntilThreshold = maySetFlag ? 128 * 1024 * 1024 : Infinity

/** Counts received bytes of large frames, and sets the V8 flag at the threshold. */
export const countReceived = (bytes: number): void => {
  bytesUntilThreshold -= bytes
  if (bytesUntilThreshold > 0) return
  bytesUntilThreshold = Infinity
  setFlag(flag)
}

/** Frees a consumed chunk by detaching its buffer, unless the chunk is only a part of that buffer. */
export const free = ({ buffer, length }: Uint8Array): void => {
  if (buffer instanceof ArrayBuffer && buffer.byteLength === length) buffer.transfer(0)
}
