/** The appends of `ReplicatedLog`: submits commands, and keeps their results until the database takes them. */
import { Ambiguous, type AppendError, type ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import type { Command } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import type { Result } from "@distri/store/command/Result"
import * as Footprint from "@distri/store/state/Footprint"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Outcome, Submit } from "./groups.ts"
import type { Limits } from "./table.ts"

type Entries = Parameters<NonNullable<ReplicatedLog["Service"]["appendAll"]>>[0]

const timerMaxMs = 2 ** 31 - 1

export const make = (submit: Submit, { workBytes }: Pick<Limits, "workBytes">) => {
  const decoded = new WeakMap<Uint8Array, Command>()
  const results = new Results(workBytes)

  const appendAll = (entries: Entries, deadline: Duration.Input = "10 seconds") =>
    Effect.callback<ReadonlyArray<LogIndex | AppendError>>((resume) => {
      const known = new Map<number, LogIndex | AppendError | undefined>()
      const withdrawals: Array<() => void> = []
      const close = () => (clearTimeout(timer), withdrawals.forEach((withdraw) => withdraw()))
      const end = () => {
        close()
        resume(Effect.succeed(entries.map(({ id }, at) => known.get(at) ?? new Ambiguous({ id }))))
      }
      // A plain timer, because `Effect.timeout` would add two fibers to every append.
      const timer = setTimeout(end, Math.min(Duration.toMillis(deadline), timerMaxMs))
      const take = (at: number, outcome: Outcome) => {
        if (Exit.isSuccess(outcome)) known.set(at, results.add(outcome.value))
        else {
          const error = Exit.findErrorOption(outcome)
          if (error._tag === "None")
            return (close(), resume(Effect.orDie(Effect.failCause(outcome.cause))))
          known.set(at, error.value._tag === "Ambiguous" ? undefined : error.value)
        }
        if (known.size === entries.length) end()
      }
      for (const [at, { data, owner }] of entries.entries()) {
        // The node has checked that the bytes decode.
        const command =
          decoded.get(data) ?? (CommandCodec.decode(data) as { command: Command }).command
        withdrawals.push(submit({ command, data, owner, resume: (outcome) => take(at, outcome) }))
      }
      return Effect.sync(close)
    })

  const append: ReplicatedLog["Service"]["append"] = (data, { deadline, id, owner }) =>
    Effect.flatMap(appendAll([{ data, id, owner }], deadline), ([outcome]) =>
      typeof outcome === "number" ? Effect.succeed(outcome) : Effect.fail(outcome!)
    )

  return {
    append,
    appendAll,
    cacheDecoded: (data: Uint8Array, command: Command) => void decoded.set(data, command),
    resultAt: (index: LogIndex) => results.take(index)
  }
}

const bytesOf = (result: Result) => 1000 + Footprint.ofReturned(result)

/** Forgets the oldest, whose callers have probably given up. A retry finds its result in the tables (PG84). */
class Results {
  readonly #byIndex = new Map<LogIndex, Result>()
  #freeBytes: number

  constructor(maxBytes: number) {
    this.#freeBytes = maxBytes
  }

  add({ index, result }: Effect.Success<Outcome>): LogIndex {
    if (result === undefined) return index
    this.#freeBytes -= bytesOf(result)
    while (this.#freeBytes < 0 && this.#byIndex.size > 0)
      this.take(this.#byIndex.keys().next().value!)
    this.#byIndex.set(index, result)
    return index
  }

  take(index: LogIndex): Result | undefined {
    const result = this.#byIndex.get(index)
    if (this.#byIndex.delete(index)) this.#freeBytes += bytesOf(result!)
    return result
  }
}
