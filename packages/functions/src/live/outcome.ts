/** Encodes how a run or a middleware has ended, for the subscribers of a live query, and measures the runs. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import { utf8Bytes } from "@distri/store/value/Canonical"
import * as Histogram from "@distri/rpc/base/pure/Histogram"
import { compiledJson } from "@distri/rpc/codec/json/compiledJson"
import { type JsonText, jsonText } from "@distri/rpc/codec/json/jsonText"
import { errorAtHandler } from "@distri/rpc/service/handlerPlace"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { toNotAuthorized } from "@distri/rpc/request/denial"
import { sinkIn, type Subject } from "@distri/rpc/request/FailureSink"
import { reasonOf } from "@distri/rpc/request/refusedValues"
import { BodyTooLarge, ServiceFailed } from "@distri/rpc/request/RpcError"
import type * as Service from "@distri/rpc/service/Service"
import type { Instruments } from "@distri/rpc/wire/Instruments"
import * as Tracing from "@distri/rpc/wire/Tracing"
import { type Outcome, refusal, resultMaxBytes } from "../protocol/LiveService.ts"
import * as Limits from "../limits.ts"
import type { Meter } from "../meter.ts"
import { type EndedRun, tooSlow } from "./run.ts"

export type Outcomes = Effect.Success<ReturnType<typeof makeOutcomes>>

export const makeOutcomes = Effect.fnUntraced(function* (node: string, instruments: Instruments) {
  const context = yield* Effect.context<never>()
  const [fork, failures] = [Effect.runForkWith(context), sinkIn(context)]
  let defects = 0
  const failed = (
    { _tag: service }: Service.Any,
    cause: Cause.Cause<unknown>,
    subject: Subject
  ) => {
    const denied = toNotAuthorized(service, cause)
    if (denied !== undefined) {
      failures.refusal(denied, { ...subject, service })
      return refusal(denied)
    }
    const id = `live-${++defects}`
    const line = `${service} failed (${id})`
    failures.defect(line, { ...subject, service, cause, reference: id })
    fork(Effect.logError(line, cause))
    const reason = reasonOf(Cause.squash(cause))
    const reference = reason === undefined ? id : `${id}: ${reason}`
    return refusal(new ServiceFailed({ service, node, reference }))
  }
  /** Logs a defect, or an error that the query does not declare, and reports it as `ServiceFailed`. */
  const ofExit = (
    service: Service.Any,
    exit: EndedRun["exit"],
    subjectOf: () => Subject,
    meter?: Meter
  ): Outcome => {
    const text = encode(service, exit)
    if (Result.isFailure(text)) return failed(service, text.failure, subjectOf())
    const json = text.success
    const bytes =
      typeof json === "number" ? json : json.length * 6 > resultMaxBytes ? utf8Bytes(json) : 0
    // A page does not grow beyond its limit.
    if (bytes > resultMaxBytes || bytes - (meter?.largestPageBytes ?? 0) > resultMaxBytes / 4)
      meter?.note(Limits.liveBytes, bytes)
    return typeof json === "number" || bytes > resultMaxBytes
      ? refusal(new BodyTooLarge({ bytes, maxBytes: resultMaxBytes }))
      : { kind: Exit.isSuccess(exit) ? "success" : "failure", json, ended: false }
  }
  const durations = new Map<string, Histogram.Histogram>()
  const durationsOf = (query: string) => {
    const histogram = Histogram.make()
    durations.set(query, histogram)
    const options = { ...Tracing.rpcAttributes(query), unit: "s" }
    instruments.duration("distri.live.run.duration", "Time of a run.", () => histogram, options)
    return histogram
  }
  const ofRun = ({ exit, meter, ms, run }: EndedRun): Outcome => {
    const { handlerFor, service, subject } = run.shared.spec
    Histogram.record(durations.get(service._tag) ?? durationsOf(service._tag), ms)
    const outcome: Outcome =
      handlerFor !== undefined && Exit.isSuccess(exit)
        ? { kind: "success", json: `${exit.value}`, ended: false }
        : ofExit(service, exit, subject, meter)
    if (exit !== tooSlow) meter?.note(Limits.liveMs, ms)
    return outcome
  }
  return { ofExit, ofRun }
})

/** The JSON, or only its length if it is too long to be built. */
type Encoded = Result.Result<string | number, Cause.Cause<unknown>>

const encode = (service: Service.Any, exit: Exit.Exit<unknown, unknown>): Encoded => {
  const { error, success } = Parts.of(service)
  const tryEncode = (): Encoded => {
    if (Exit.isSuccess(exit))
      return encodeWith(compiledJson(success), exit.value, (issue) =>
        Cause.die(errorAtHandler(service, `its result does not fit the schema: ${issue}`))
      )
    const { cause } = exit
    const reason = cause.reasons.find(Cause.isFailReason)
    if (reason === undefined) return Result.fail(cause)
    return encodeWith(jsonText(error), reason.error, () => cause)
  }
  // A schema's own transformation may throw.
  return Result.flatMap(Result.try({ try: tryEncode, catch: Cause.die }), (text) => text)
}

const encodeWith = (
  codec: JsonText,
  value: unknown,
  toCause: (issue: string) => Cause.Cause<unknown>
): Encoded =>
  Result.orElse(codec.encodeWithin(value, resultMaxBytes), (failure): Encoded =>
    typeof failure === "number" ? Result.succeed(failure) : Result.fail(toCause(failure))
  )
