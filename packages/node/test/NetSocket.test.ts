import { assert, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as net from "node:net"
import * as NetSocket from "../src/NetSocket.ts"

it.effect("turns Nagle's algorithm off, also for a socket that was opened with it", () =>
  Effect.gen(function* () {
    const socket = new net.Socket()
    const setNoDelay = vi.spyOn(socket, "setNoDelay")
    const { start } = yield* NetSocket.fromNet(socket)
    start({ onBroken: vi.fn(), onBytes: vi.fn(), onDrain: vi.fn(), onEnd: vi.fn() })
    assert.deepStrictEqual(setNoDelay.mock.calls, [[true]])
  })
)
