/**
 * Bounds the connections of a server by closing those that have been idle longest (GW63).
 *
 * A connection is idle while it has no request in progress: also before its TLS handshake or its first head is
 * complete. `requestsMax` bounds the others, so a new connection is never refused.
 */
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import type { Socket } from "node:net"

/** With this many idle connections or fewer, none is closed: a new one needs time to send its request. */
const idleMin = 64

export class Connections {
  readonly #openMax: number
  readonly #idleMin: number
  readonly #busy = new Set<Socket>()
  readonly #idleLongestFirst = new Set<Socket>()

  constructor(requestsMax: number, openFilesMax: number) {
    // A process without a free file accepts nothing, and its node cannot open a file of the log.
    this.#openMax = Math.min(2 * requestsMax, 0.75 * openFilesMax)
    this.#idleMin = Math.min(requestsMax, idleMin)
  }

  add(socket: Socket): void {
    this.#idleLongestFirst.add(socket)
    socket.once("close", () => this.#busy.delete(socket) || this.#idleLongestFirst.delete(socket))
    // After the requests that have arrived in this turn of the event loop are read.
    if (this.#isCrowded()) setImmediate(() => this.#makeRoom())
  }

  markBusy(socket: Socket): void {
    if (this.#idleLongestFirst.delete(accepted(socket))) this.#busy.add(accepted(socket))
  }

  markIdle(socket: Socket): void {
    if (this.#busy.delete(accepted(socket))) this.#idleLongestFirst.add(accepted(socket))
  }

  #isCrowded(): boolean {
    return this.#idleLongestFirst.size > Math.max(this.#idleMin, this.#openMax - this.#busy.size)
  }

  #makeRoom(): void {
    for (const socket of this.#idleLongestFirst) {
      if (!this.#isCrowded()) return
      this.#idleLongestFirst.delete(socket)
      socket.destroy()
    }
  }
}

/** With TLS, the socket of a request wraps the one that the server has accepted. */
const accepted = (socket: Socket & { readonly _parent?: Socket | null }) =>
  socket["_parent"] ?? socket

/** How many files the process may open. Only Linux tells. */
export const openFilesMax: Effect.Effect<number> = Effect.try(() =>
  Number(/^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))![1])
).pipe(Effect.orElseSucceed(() => Infinity))
