/** The appends of `ReplicatedLog`: queues commands, and commits one group at a time. */
import { Ambiguous, type AppendError, type ReplicatedLog } from "@distri/core/log/ReplicatedLog"
import { Overloaded } from "@distri/core/rpc/RpcError"
import type { Command } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import type { Result } from "@distri/store/command/Result"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Batcher from "./batcher.ts"
import type { Committer, Proposed } from "./committer.ts"

type Entries = Parameters<NonNullable<ReplicatedLog["Service"]["appendAll"]>>[0]
type Outcome = LogIndex | AppendError

const mebibyte = 1024 * 1024
/** A command counts at least this much, so a group has at most 512. */
const commandMinBytes = 2048
const groupMaxBytes = mebibyte
const waitingMaxBytes = 16 * mebibyte
/** Results that nobody has taken, because their callers have given up. */
const resultsMax = 8192

export const make = Effect.fnUntraced(function* (commit: Committer) {
  const decoded = new WeakMap<Uint8Array, Command>()
  const results = new Map<number, Result | undefined>()

  const toProposed = ({ data, owner }: Entries[number]): Proposed => ({
    // The node has checked that the bytes decode.
    command: decoded.get(data) ?? (CommandCodec.decode(data) as { command: Command }).command,
    owner
  })

  const serve = Effect.fnUntraced(function* (jobs: ReadonlyArray<Entries>) {
    const proposed = jobs.flat().map(toProposed)
    const outcomes: Array<Outcome> = []
    while (outcomes.length < proposed.length) {
      const rest = proposed.slice(outcomes.length)
      const committed = yield* Effect.result(commit(rest))
      if (committed._tag === "Failure") outcomes.push(...rest.map(() => committed.failure))
      else
        for (const { index, result } of committed.success) {
          outcomes.push(index)
          results.set(index, result)
        }
    }
    for (const index of results.keys())
      if (results.size <= resultsMax || !results.delete(index)) break
    let taken = 0
    return jobs.map(({ length }) => outcomes.slice(taken, (taken += length)))
  })
  const unknown = new Ambiguous({ id: "" })
  const queue = yield* Batcher.make(
    { concurrency: 1, weightMax: groupMaxBytes, stopped: unknown },
    serve
  )

  const appendAll = (entries: Entries, deadline: Duration.Input = "10 seconds") =>
    Effect.suspend((): Effect.Effect<ReadonlyArray<Outcome>> => {
      if (queue.backlog() > waitingMaxBytes)
        return Effect.succeed(
          entries.map(() => new Overloaded({ retryAfterMs: 100, reason: "memory" }))
        )
      const bytes = entries.reduce(
        (sum, { data }) => sum + Math.max(data.length, commandMinBytes),
        0
      )
      const withIds = (outcomes: ReadonlyArray<Outcome>) =>
        entries.map(({ id }, at) => {
          const outcome = outcomes[at]
          return outcome === undefined || outcome instanceof Ambiguous
            ? new Ambiguous({ id })
            : outcome
        })
      const timeoutMs = Duration.toMillis(deadline)
      return Effect.match(queue.runWithin(entries, bytes, timeoutMs, unknown), {
        onSuccess: withIds,
        onFailure: () => withIds([])
      })
    })

  const append: ReplicatedLog["Service"]["append"] = (data, { deadline, id, owner }) =>
    Effect.flatMap(appendAll([{ data, id, owner }], deadline), ([outcome]) =>
      typeof outcome === "number" ? Effect.succeed(outcome) : Effect.fail(outcome!)
    )

  return {
    append,
    appendAll,
    cacheDecoded: (data: Uint8Array, command: Command) => void decoded.set(data, command),
    resultAt: (index: LogIndex) => {
      const result = results.get(index)
      results.delete(index)
      return result
    }
  }
})
