/** Finds the defects of handlers in the log of a node. The caller only learns that there was one. */
import * as Cause from "effect/Cause"
import * as Logger from "effect/Logger"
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
          /^(\S+) failed \([\w-]+\)(?:: (.*))?$/s.exec(String(message)) ?? []
        if (service === undefined || isOfTheCloud(Object(Cause.squash(cause))._tag)) return
        const detail = `the handler of ${service} ended in a defect: ${words ?? describeCause(cause)}`
        report(new Violation({ rule: "Defect", subject: service, detail }))
      })
    ],
    { mergeWithExisting: true }
  )
