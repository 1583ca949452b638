/**
 * Asks for the summary of workflows and queues, as a part of a poll. A runner scans to make one, so the requests
 * are spaced and never overlap, and a poll does not wait long for its reply (DA9).
 */
import type { Client } from "@distri/core/Client"
import { SummarizeWork } from "@distri/features/admin/services/WorkflowServices"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Work } from "../protocol/api.ts"
import type { Sample } from "./nodes.ts"

const spacingMs = 2000
/** The spacing after an answer in `hidesWork`. */
const hiddenSpacingMs = 10_000
/** A later reply is shown by the next poll. */
const waitMax = "500 millis"
const timeout = "10 seconds"

/** The errors which say that there is no work to show. */
const hidesWork = new Set(["NoRunner", "NotAuthorized", "ServiceNotFound"])
/** The errors that only a runner causes. Others, such as a timeout, leave open whether the cloud has one. */
const provesRunner = new Set(["ServiceFailed", "VersionMismatch"])

/** Returns a function that takes the monotonic time of a poll and its samples, and gives the latest `Work`. */
export const makeWorkSampler = Effect.fnUntraced(function* ({ call }: Client["Service"]) {
  const scope = yield* Effect.scope
  let work: Work | undefined
  let nextAtMs = -Infinity

  const refresh = Effect.fnUntraced(function* (nowMs: number) {
    const result = yield* Effect.result(call(SummarizeWork, undefined, { timeout }))
    const atMs = yield* Clock.currentTimeMillis
    nextAtMs = nowMs + spacingMs
    if (result._tag === "Success")
      work = { summary: JSON.parse(JSON.stringify(result.success)), atMs, error: undefined }
    else if (hidesWork.has(result.failure._tag))
      [work, nextAtMs] = [undefined, nowMs + hiddenSpacingMs]
    else if (work !== undefined || provesRunner.has(result.failure._tag))
      work = { summary: undefined, atMs, ...work, error: result.failure.message }
  })

  return Effect.fnUntraced(function* (nowMs: number, samples: ReadonlyArray<Sample>) {
    const replies = samples.flatMap(({ reply }) => reply ?? [])
    if (replies.length > 0 && !replies.some(({ maySeeWork }) => maySeeWork)) work = undefined
    else if (replies.length > 0 && nowMs >= nextAtMs) {
      nextAtMs = Infinity
      const request = yield* Effect.forkIn(refresh(nowMs), scope)
      yield* Effect.timeoutOption(Fiber.join(request), waitMax)
    }
    return work
  })
})
