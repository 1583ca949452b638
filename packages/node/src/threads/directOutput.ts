/**
 * Makes `console.log` in a worker write at once. Node.js passes a thread's output on through its event loop, so the
 * last lines before an endless loop or a crash would be lost.
 */
import * as Result from "effect/Result"
import { writeSync } from "node:fs"

export const writeOutputDirectly = (): void => {
  for (const [descriptor, stream] of [
    [1, process.stdout],
    [2, process.stderr]
  ] as const)
    stream["_writev"] = (chunks, done) => {
      for (const { chunk, encoding } of chunks) writeAll(descriptor, Buffer.from(chunk, encoding))
      done()
    }
}

const fullPipeWaitMs = 5

/** Like `console`, it ignores a closed output. */
const writeAll = (descriptor: number, bytes: Uint8Array) => {
  for (let at = 0; at < bytes.length;) {
    const written = Result.try(() => writeSync(descriptor, bytes, at))
    if (Result.isSuccess(written)) at += written.success
    else if (Object(written.failure).code !== "EAGAIN") return
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, fullPipeWaitMs)
  }
}
