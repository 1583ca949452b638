/** The live results, optimistic writes and connection of one login. `pure/Overlay.ts` has the rules. */
import * as Cause from "effect/Cause"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Layer from "effect/Layer"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { askBeforeUnload } from "@distri/core/client/askBeforeUnload"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import type { LightClient } from "@distri/core/client/LightClient"
import { countdown, timeoutOf } from "@distri/rpc/calls/timeouts"
import type * as Query from "@distri/functions/Query"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import * as Service from "@distri/rpc/service/Service"
import type { Session } from "@distri/gateway/GatewayTransport"
import { copy } from "@distri/store/value/Copy"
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
  readonly isMutation: boolean
  /** Completes when it may be sent. That resumes its call at once, so the calls reach the client in their order. */
  readonly turn: Deferred.Deferred<void>
  /** Completes when the results that are shown contain it. */
  readonly shown: Deferred.Deferred<void>
}

/** Equal for equal payloads. */
export const keyOf = (query: Query.Any, payload: unknown): string =>
  `${query._tag} ${Result.merge(jsonText(query.payloadSchema).encode(payload))}`

export class Store {
  connection: ConnectionState = "connecting"
  /** Hears of each failure of a query or call. */
  declare onError?: (error: unknown) => void
  #isOver = false
  readonly run: Run
  readonly #entries = new Map<string, Entry>()
  readonly #overlay = new Overlay<Write>()
  readonly #pin: Session["pin"]

  constructor(layer: () => Layer.Layer<LightClient>, pin: Session["pin"] = () => (call) => call) {
    this.#pin = pin
    this.run = makeRun(layer)
  }

  /** Keeps the client open. */
  readonly hold: Listen = whileListened(new Set(), () => this.run(() => Effect.never))

  readonly #watchers = new Set<() => void>()
  readonly watchConnection: Listen = whileListened(this.#watchers, () => {
    const show = (state: ConnectionState) => {
      if (state === this.connection) return
      this.connection = state
      for (const listener of this.#watchers) listener()
    }
    return this.run(
      (client) => watchConnection(client, show),
      () => show("connecting")
    )
  })

  /** Undefined unless the query is followed, and has an answer to show. */
  read(key: string): Answer | undefined {
    return this.#entries.get(key)?.shown
  }

  /** The value of `read`, without optimistic updates. */
  baseOf(key: string): unknown {
    const base = this.#entries.get(key)?.base
    return base?.status === "success" ? base.value : undefined
  }

  follow(key: string, query: Query.Any, payload: unknown, listener: () => void): () => void {
    return (this.#entries.get(key) ?? this.#addEntry(key, query, payload)).listen(listener)
  }

  #addEntry(key: string, query: Query.Any, payload: unknown): Entry {
    const receive = (answer: Answer) => {
      if (answer.status === "failure") this.onError?.(answer.error)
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
      const interrupt = this.run(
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

  /** When the page has gone on to another store, the queued calls go out before those of that one. */
  set isOver(isOver: boolean) {
    this.#isOver = isOver
    this.#advance()
  }

  /** For a call that changes no live result. Returns the function that interrupts it. */
  send(
    service: Service.Any,
    payload: unknown,
    options: CallOptions | undefined,
    onExit: (exit: Exit.Exit<unknown, unknown>) => void
  ): () => void {
    const asCaller = this.#pin()
    return this.run((client) => asCaller(client.call(service, payload, options)), onExit)
  }

  /** A success is reported once the results contain it (UI7), or else at the timeout. */
  call(
    service: Service.Any,
    given: unknown,
    updates: ReadonlyArray<Update>,
    options: CallOptions | undefined,
    onExit: (exit: Exit.Exit<unknown, unknown>) => void
  ): void {
    // The call may wait, while the page goes on to change its object, or its user.
    const payload = copy(given)
    const { kind, repeat } = Service.optionsOf(service)
    if (updates.length === 0 && (repeat === "read" || repeat === "pure"))
      return void this.send(service, payload, options, onExit)
    const asCaller = this.#pin()
    const [turn, shown] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
    const write = { updates, isMutation: kind === "mutation", turn, shown }
    // The client does not know of a write that waits for its turn here.
    const stopAsking = repeat === "keyed" ? askBeforeUnload() : undefined
    let isSettled = false
    const settle = (exit: Exit.Exit<unknown, unknown>) => {
      if (!isSettled) this.#settle(write, Exit.isSuccess(exit) || isUnknownOutcome(errorOf(exit)))
      isSettled = true
      stopAsking?.()
    }
    const send = Effect.fnUntraced(function* (client: PageClient) {
      const { leftMs, within } = yield* countdown(service._tag, options?.timeout)
      yield* within(Deferred.await(turn))
      const result = yield* asCaller(
        client.call(service, payload, { ...options, timeout: leftMs() })
      )
      settle(Exit.void)
      // An upload may have taken longer than its timeout, which limits only its pauses.
      const syncMs = write.isMutation ? leftMs() : timeoutOf(options?.timeout)
      yield* Effect.timeoutOption(Deferred.await(shown), syncMs)
      return result
    })
    this.#overlay.add(write)
    this.#advance()
    this.run(send, (exit) => {
      settle(exit)
      onExit(exit)
    })
  }

  #settle(write: Write, mayBeWritten: boolean): void {
    this.#overlay.settle(write, mayBeWritten)
    this.#advance()
    if (!mayBeWritten) return
    this.run(
      (client) => client.synced,
      () => {
        this.#overlay.synced(write)
        this.#advance()
      }
    )
  }

  #advance(): void {
    const released = this.#overlay.release()
    this.#show(this.#entries.values())
    for (const { turn } of this.#overlay.send({ areShown: !this.#isOver }))
      Deferred.doneUnsafe(turn, Exit.void)
    for (const { shown } of released) Deferred.doneUnsafe(shown, Exit.void)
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
