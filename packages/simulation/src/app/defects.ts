/** Finds the defects of handlers in the log of a node. The caller only learns that there was one. */
import * as Service from "@distri/core/rpc/Service"
import * as Cause from "effect/Cause"
import * as Logger from "effect/Logger"
import { timeoutSeconds } from "./Calls.ts"
import { describeCause, Violation } from "./Violation.ts"

/** The cloud's own failures under faults, on which a handler may die. A `ServiceFailed` is judged at its source. */
const ofTheCloud = new Set([
  "Ambiguous",
  "CloudUnreachable",
  "DeadlineExceeded",
  "Draining",
  "NotReady",
  "Overloaded",
  "ServiceFailed",
  "Unavailable",
  "UnknownOutcome"
])

export const isOfTheCloud = (tag: string | undefined): boolean => ofTheCloud.has(tag!)

export const layerReportingDefects = (report: (violation: Violation) => void) =>
  Logger.layer(
    [
      Logger.make(({ cause, logLevel, message }) => {
        if (logLevel !== "Error") return
        const [, service, words] =
          /^(.+?) failed \([\w-]+\)(?:: (.*))?$/s.exec(String(message)) ?? []
        if (service === undefined || isOfTheCloud(Object(Cause.squash(cause))._tag)) return
        const detail = `the handler of ${service} ended in a defect: ${words ?? describeCause(cause)}`
        report(new Violation({ rule: "Defect", subject: service, detail }))
      })
    ],
    { mergeWithExisting: true }
  )

/** Judges the error of a call that no fault has touched. This also finds a defect if the program has its own logger. */
export const judgeError = (
  service: Service.Any,
  error: unknown,
  mayWait: ReadonlyArray<string>
): Violation | undefined => {
  const [{ _tag: subject }, { _tag: tag }] = [service, Object(error)]
  if (tag === "ServiceFailed") {
    const detail = `the handler of ${subject} ended in a defect. To see its cause here, provide your logger outside of app`
    return new Violation({ rule: "Defect", subject, detail })
  }
  if (tag !== "DeadlineExceeded" || Service.optionsOf(service).waits || mayWait.includes(subject))
    return undefined
  const detail = `${subject} gives no answer within ${timeoutSeconds} s, although nothing has failed. If it may wait that long, add "${subject}" to the option mayWait`
  return new Violation({ rule: "Stalled", subject, detail })
}
