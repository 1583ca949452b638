/** The live results, optimistic writes and connection of one login. `pure/Overlay.ts` has the rules. */
import type { CallOptions } from "@distri/core/client/Client"
import type { LightClient } from "@distri/core/client/LightClient"
import type * as Query from "@distri/core/functions/Query"
import { millisOf } from "@distri/core/millisOf"
import { jsonText } from "@distri/core/rpc/codec/jsonText"
import { DeadlineExceeded } from "@distri/core/rpc/RpcError"
import type * as Service from "@distri/core/rpc/Service"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import type * as Layer from "effect/Layer"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { type ConnectionState, watchConnection } from "./connection.ts"
import { Overlay, type Update, type View } from "./pure/Overlay.ts"
import { makeRun, type PageClient, type Run, whileListened } from "./session.ts"

export type Answer =
  | { readonly status: "success"; readonly value: unknown }
  | { readonly status: "failure"; readonly error: unknown }

type Listen = (listener: () => void) => () => void

interface Entry extends View<Answer> {
  readonly listeners: Set<() => void>
  readonly listen: Listen
}

interface Write {
  readonly updates: ReadonlyArray<Update>
  /** Opens when it may be sent. */
  readonly turn: Latch.Latch
}

/** Equal for equal payloads. */
export const keyOf = (query: Query.Any, payload: unknown): string =>
  `${query._tag} ${Result.merge(jsonText(query.payloadSchema).encode(payload))}`

export class Store {
  connection: ConnectionState = "connecting"
  readonly #run: Run
  readonly #entries = new Map<string, Entry>()
  readonly #overlay = new Overlay<Write>()

  constructor(layer: () => Layer.Layer<LightClient>) {
    this.#run = makeRun(layer)
  }

  /** Keeps the client open. */
  readonly hold: Listen = whileListened(new Set(), () => this.#run(() => Effect.never))

  readonly #watchers = new Set<() => void>()
  readonly watchConnection: Listen = whileListened(this.#watchers, () => {
    const show = (state: ConnectionState) => {
      if (state === this.connection) return
      this.connection = state
      for (const listener of this.#watchers) listener()
    }
    return this.#run(
      (client) => watchConnection(client, show),
      () => show("connecting")
    )
  })

  /** Undefined unless the query is followed, and has an answer to show. */
  read(key: string): Answer | undefined {
    return this.#entries.get(key)?.shown
  }

  follow(key: string, query: Query.Any, payload: unknown, listener: () => void): () => void {
    return (this.#entries.get(key) ?? this.#addEntry(key, query, payload)).listen(listener)
  }

  #addEntry(key: string, query: Query.Any, payload: unknown): Entry {
    const receive = (answer: Answer) => {
      entry.latest = answer
      this.#show([entry])
    }
    const subscribe = (client: PageClient) =>
      client.subscribe(query, payload, (result) =>
        receive(
          Result.isSuccess(result)
            ? { status: "success", value: result.success.value }
            : { status: "failure", error: result.failure }
        )
      )
    const listeners = new Set<() => void>()
    const listen = whileListened(listeners, () => {
      const interrupt = this.#run(
        (client) => Effect.andThen(subscribe(client), Effect.never),
        (exit) => Exit.hasDies(exit) && receive({ status: "failure", error: errorOf(exit) })
      )
      return () => {
        this.#entries.delete(key)
        interrupt()
      }
    })
    const unanswered = { latest: undefined, base: undefined, shown: undefined, applied: [] }
    const entry: Entry = { ...unanswered, query: query._tag, payload, listeners, listen }
    this.#entries.set(key, entry)
    return entry
  }

  /** A call without `updates` waits for no other. */
  call(
    service: Service.Any,
    payload: unknown,
    updates: ReadonlyArray<Update>,
    options: CallOptions | undefined,
    onExit: (exit: Exit.Exit<unknown, unknown>) => void
  ): void {
    if (updates.length === 0)
      return void this.#run((client) => client.call(service, payload, options), onExit)
    const timeoutMs = millisOf(options?.timeout ?? "30 seconds")
    const write = { updates, turn: Latch.makeUnsafe(false) }
    const notSent = () => new DeadlineExceeded({ service: service._tag, started: false })
    const send = Effect.fnUntraced(function* (client: PageClient) {
      const startNanos = yield* Clock.monotonicTimeNanos
      yield* Effect.timeoutOrElse(write.turn.await, { duration: timeoutMs, orElse: notSent })
      const waitedMs = Number((yield* Clock.monotonicTimeNanos) - startNanos) / 1e6
      const timeout = Math.max(1, timeoutMs - waitedMs)
      return yield* client.call(service, payload, { ...options, timeout })
    })
    this.#overlay.add(write)
    this.#advance()
    this.#run(send, (exit) => {
      this.#overlay.settle(write, Exit.isSuccess(exit) || isUnknownOutcome(errorOf(exit)))
      this.#advance()
      onExit(exit)
    })
  }

  #advance(): void {
    this.#show(this.#entries.values())
    const command = this.#overlay.next()
    if (command?._tag === "Send") command.write.turn.openUnsafe()
    if (command?._tag !== "Sync") return
    this.#run(
      (client) => client.synced,
      () => {
        this.#overlay.synced()
        this.#advance()
      }
    )
  }

  /** A listener may read any entry, so all are refreshed first. */
  #show(entries: Iterable<Entry>): void {
    const changed = Array.from(entries).filter((entry) => this.#overlay.refresh(entry))
    for (const { listeners } of changed) for (const listener of listeners) listener()
  }
}

export const errorOf = (exit: Exit.Exit<unknown, unknown>): unknown =>
  Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined

/** See `CallError`. */
const isUnknownOutcome = (error: unknown) =>
  Predicate.isTagged(error, "UnknownOutcome") ||
  (Predicate.hasProperty(error, "started") && error.started === true)
