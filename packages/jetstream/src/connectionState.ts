/**
 * Tracks whether the NATS client is connected.
 *
 * The client reconnects by itself, but silently drops the requests that were in flight or were sent while it
 * was disconnected. Callers would wait for their timeout, although another server is ready.
 */
import type { NatsConnection } from "@nats-io/transport-node"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"

export class ConnectionState {
  isConnected = true
  /** Grows with each disconnect and reconnect. Messages may have been lost between two epochs. */
  epoch = 0
  #epochEnded = Deferred.makeUnsafe<void>()
  /** Waits for the next epoch. */
  readonly changed: Effect.Effect<void> = Effect.suspend(() => Deferred.await(this.#epochEnded))

  /** Follows `nats` until it is closed. */
  async follow(nats: NatsConnection): Promise<void> {
    for await (const { type } of nats.status()) {
      if (type !== "disconnect" && type !== "reconnect") continue
      this.isConnected = type === "reconnect"
      this.epoch += 1
      const previous = this.#epochEnded
      this.#epochEnded = Deferred.makeUnsafe()
      Deferred.doneUnsafe(previous, Effect.void)
    }
  }
}
