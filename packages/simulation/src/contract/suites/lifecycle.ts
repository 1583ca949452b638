/**
 * Contract tests for restarting and closing a log, and for interrupted calls.
 *
 * `leader` and `other` are one log as seen from two nodes. The helpers `append` and `barrier` retry, unlike
 * a direct call of `log.append` or `log.barrier`.
 */
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import {
  append,
  barrier,
  encodeText,
  deduplicate,
  read,
  withRetry,
  textsOf
} from "../protocol/log.ts"
import {
  type Engine,
  type ContractTest,
  contractTest,
  assert,
  assertEqual
} from "../protocol/ContractTest.ts"

export const lifecycleTests = <R>({ open, reopen }: Engine<R>): ReadonlyArray<ContractTest<R>> => [
  contractTest(
    "[RL12] a restarted log has every acknowledged entry, or a new identity",
    function* () {
      const { leader } = yield* open()
      const acknowledgedIndexes = yield* Effect.forEach(["a", "b", "c"], (word) =>
        append(leader, word)
      )
      const logId = yield* withRetry(leader.identity)
      // The rest needs an engine that can restart its nodes.
      if (reopen === undefined) return
      const commandsBefore = textsOf(yield* read(leader, 1, yield* barrier(leader)))
      const reopened = yield* reopen
      // A log that restarts under a new identity may have lost its entries.
      if ((yield* withRetry(reopened.leader.identity)) !== logId) return
      const last = yield* barrier(reopened.leader)
      assert(last >= acknowledgedIndexes.at(-1)!, "the log reaches the last acknowledged index")
      const actual = yield* read(reopened.leader, 1, last)
      assertEqual(textsOf(actual), commandsBefore, "the restart preserves the commands")
      // `append` retries, so the log may hold a command twice (RL9).
      assertEqual(
        deduplicate(commandsBefore),
        ["a", "b", "c"],
        "the log holds the appended commands"
      )
    }
  ),
  contractTest("[RL14] an interrupted call leaves no partial entry", function* () {
    const { leader, other } = yield* open()
    for (const log of [leader, other]) {
      const start = yield* barrier(log)
      const calls = Effect.all(
        [
          read(log, start + 1, start + 1000),
          log.append(encodeText("half"), { id: "half" }),
          log.barrier
        ],
        { concurrency: "unbounded" }
      )
      // The rounds vary how far the calls get before they are interrupted.
      for (let round = 0; round < 50; round += 1) {
        const fiber = yield* Effect.forkChild(calls, { startImmediately: round % 2 === 0 })
        if (round % 3 === 0) yield* Effect.yieldNow
        yield* Fiber.interrupt(fiber)
      }
      const index = yield* append(log, "whole")
      // An interrupted append may still commit, but then with its full text, "half".
      const actual = textsOf(yield* read(log, 1, index))
      assert(
        actual.every((word) => word === "half" || word === "whole"),
        "every entry is complete"
      )
    }
  }),
  contractTest("[RL16] when the log closes, pending calls fail with a typed error", function* () {
    const scope = yield* Scope.make()
    const { leader, other } = yield* Scope.provide(open(), scope)
    const last = yield* append(leader, "a")
    const pendingReads = yield* Effect.forEach([leader, other], (log) =>
      Effect.forkChild(Effect.flip(read(log, last + 1, last + 1000)), { startImmediately: true })
    )
    yield* Effect.yieldNow
    yield* Scope.close(scope, Exit.void)
    const stoppingError = new Unavailable({ reason: "Stopping" })
    for (const [position, log] of [leader, other].entries()) {
      assertEqual(yield* Fiber.join(pendingReads[position]!), stoppingError, "a pending read fails")
      assertEqual(yield* Effect.flip(log.barrier), stoppingError, "a barrier fails")
      const { _tag } = yield* Effect.flip(log.append(encodeText("b"), { id: "b" }))
      assert(_tag === "Unavailable" || _tag === "Ambiguous", "an append fails")
    }
  })
]
