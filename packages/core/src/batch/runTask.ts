/** Runs one task of a batch to its result, with the retries that `pure/TaskRetry.ts` allows. */
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { millisOf } from "@distri/rpc/base/millisOf"
import { makeWarnOnce } from "@distri/rpc/base/Options"
import { CurrentHeaders } from "@distri/rpc/request/Claims"
import { RpcError } from "@distri/rpc/request/RpcError"
import * as Service from "@distri/rpc/service/Service"
import { runTimeoutHeader } from "@distri/rpc/threads/ThreadStats"
import type { Address } from "@distri/rpc/transport/Address"
import { type CallError, CloudUnreachable, UnknownOutcome } from "@distri/rpc/calls/CallError"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import { sameCall, type WithSameCall } from "@distri/rpc/calls/nestedCall"
import { timeoutOf } from "@distri/rpc/calls/timeouts"
import type { FullClient } from "../client/protocol/ClientMembers.ts"
import * as TaskRetry from "./pure/TaskRetry.ts"
import type { Slot, Slots } from "./slots.ts"

type TaskResult = Result.Result<unknown, unknown>

const warnOnce = /* @__PURE__ */ makeWarnOnce()

/**
 * The returned function starts in the slot `first`. It keeps its last slot until `deliver` has ended, so a slow consumer
 * stops the batch. It fails only if the whole batch must.
 */
export const makeRunTask = Effect.fnUntraced(function* (
  client: FullClient,
  service: Service.Any,
  { nowMs, take }: Slots,
  timeout: Duration.Input | undefined
) {
  const { repeat } = Service.optionsOf(service)
  const timeoutMs = timeoutOf(timeout)
  if (timeout !== undefined && millisOf(timeout) > timeoutMs)
    warnOnce(
      `a batch of ${service._tag} has a timeout of ${millisOf(timeout) / 1000} s, but a task fails after at most 10 minutes; split longer work into smaller tasks, or run it in a job`
    )
  const headers = {
    ...Context.getOrUndefined(yield* Effect.context<never>(), CurrentHeaders),
    [runTimeoutHeader]: String(timeoutMs)
  }
  const looksLikeCallError = Schema.is(Schema.Union([RpcError, CloudUnreachable, UnknownOutcome]))
  const isDeclared = Schema.is(service.errorSchema)
  // A handler may pass on the error of its own call, such as `Overloaded`, and has run then.
  const isCallError = (error: unknown): error is CallError =>
    looksLikeCallError(error) && !(repeat === "once" && isDeclared(error))

  /** A chosen node applies the timeout itself, once the call has a thread (TH9). */
  const attempt = (payload: unknown, node: string | undefined, options: CallOptions) =>
    node === undefined
      ? client.call(service, payload, { ...options, timeout: timeoutMs })
      : client
          .call(service, payload, { ...options, node: node as Address, timeout: Infinity })
          .pipe(Effect.provideService(CurrentHeaders, headers))

  return Effect.fnUntraced(function* (
    payload: unknown,
    first: Slot,
    deliver: (result: TaskResult) => Effect.Effect<unknown>
  ): Effect.fn.Return<void, CallError> {
    let state = TaskRetry.initial(repeat, nowMs())
    let options: CallOptions & WithSameCall = repeat === "keyed" ? { [sameCall]: {} } : {}
    let lost: UnknownOutcome | undefined
    for (let slot = first; ; slot = yield* take) {
      const load = TaskRetry.mayChooseNode(state) ? slot.load : undefined
      const startMs = nowMs()
      const result: TaskResult = yield* Effect.result(attempt(payload, load?.address, options))
      const elapsedMs = nowMs() - startMs
      if (Result.isSuccess(result) || !isCallError(result.failure))
        return yield* Effect.map(deliver(result), () => slot.release(elapsedMs))

      const error = result.failure
      const [next, decision] = TaskRetry.step(state, error, { choseNode: !!load, nowMs: nowMs() })
      if (decision._tag === "FailBatch") return yield* lost ?? error
      if (decision._tag === "FailTask")
        return yield* Effect.map(deliver(Result.fail(finalError(error, lost))), () =>
          slot.release()
        )
      state = next
      if (error._tag === "UnknownOutcome") lost = error
      if (lost?.idempotencyKey !== undefined) options = { idempotencyKey: lost.idempotencyKey }
      if (decision._tag === "Elsewhere") load!.threads = 0
      else if (load === undefined) yield* Effect.sleep(decision.ms)
      else load.overloadedUntilMs = nowMs() + decision.ms
      slot.release()
    }
  })
})

/** After an attempt that may have run, a refusal would wrongly say that the task never has. */
const finalError = (error: CallError, lost: UnknownOutcome | undefined): CallError => {
  if (lost === undefined || error._tag === "ServiceFailed") return error
  if (error._tag === "DeadlineExceeded" && error.started) return error
  if (error._tag !== "UnknownOutcome") return lost
  const { idempotencyKey, node, service } = error
  return new UnknownOutcome({
    service,
    node,
    before: lost.node,
    ...(idempotencyKey && { idempotencyKey })
  })
}
