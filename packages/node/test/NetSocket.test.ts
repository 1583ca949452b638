import { assert, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { once } from "node:events"
import * as net from "node:net"
import { Duplex } from "node:stream"
import { setImmediate as nextTurn } from "node:timers/promises"
import * as NetSocket from "../src/NetSocket.ts"

it.effect("turns Nagle's algorithm off, also for a socket that was opened with it", () =>
  Effect.gen(function* () {
    const socket = new net.Socket()
    const setNoDelay = vi.spyOn(socket, "setNoDelay")
    const { start } = yield* NetSocket.fromNet(socket)
    start({ onError: vi.fn(), onData: vi.fn(), onDrain: vi.fn(), onEnd: vi.fn() })
    assert.deepStrictEqual(setNoDelay.mock.calls, [[true]])
  })
)

/** Two records arrive in one read, and each is answered. As with TLS, no write ends within its tick. */
const twoRecords = Effect.gen(function* () {
  const stream = new Duplex({ read: () => {}, write: (_, __, done) => void setImmediate(done) })
  const like = Object.assign(stream, { setNoDelay: vi.fn(), destroySoon: vi.fn() })
  const socket = yield* NetSocket.fromNet(like as unknown as net.Socket)
  const unsent: Array<number> = []
  const onBytes = (record: Uint8Array) => {
    unsent.push(stream.writableLength)
    socket.write([record])
  }
  socket.start({ onError: vi.fn(), onData: onBytes, onDrain: vi.fn(), onEnd: vi.fn() })
  socket.resume()
  for (const byte of [1, 2]) stream.push(Buffer.alloc(16_384, byte))
  yield* Effect.promise(() => once(stream, "data"))
  return { socket, unsent }
})

const turns = Effect.repeat(
  Effect.promise(() => nextTurn()),
  { times: 2 }
)

it.effect("sends the replies to one large record before it delivers the next", () =>
  Effect.gen(function* () {
    const { unsent } = yield* twoRecords
    yield* turns
    assert.deepStrictEqual(unsent, [0, 0])
  })
)

it.effect("stays paused if it is paused between two records", () =>
  Effect.gen(function* () {
    const { socket, unsent } = yield* twoRecords
    socket.pause()
    yield* turns
    assert.lengthOf(unsent, 1)
    socket.resume()
    yield* turns
    assert.lengthOf(unsent, 2)
  })
)
