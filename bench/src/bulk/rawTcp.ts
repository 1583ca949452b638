/** A baseline for the bulk benchmark: a plain socket echoes the bytes, and the client only counts them. */
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { dial, listen } from "../tcp.ts"
import { bodyBytesOf } from "./bulk.ts"

const bodyBytes = bodyBytesOf(import.meta.url)

export const serve = () => listen((socket) => socket.pipe(socket))

export const connect: Contender["connect"] = async (port) => {
  const socket = await dial(port)
  const pendingReplies: Array<() => void> = []
  let partialReplyBytes = 0
  socket.on("data", (chunk) => {
    partialReplyBytes += chunk.length
    for (; partialReplyBytes >= bodyBytes; partialReplyBytes -= bodyBytes) pendingReplies.shift()!()
  })
  const body = new Uint8Array(bodyBytes).fill(7)
  return loopPromise(
    () =>
      new Promise<void>((resolve) => {
        pendingReplies.push(resolve)
        socket.write(body)
      })
  )
}
