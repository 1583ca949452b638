/** Finds the defects of handlers in the log of a node. The caller only learns that there was one. */
import * as Service from "@distri/rpc/service/Service"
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

/** Whether a handler has used the key of a run with another payload (WF76). With users, only a start without a wait counts. */
export const reusesKey = ({ detail, rule }: Violation, hasUsers = false): boolean =>
  rule === "Defect" &&
  detail.includes(`has this key and another payload, so ${hasUsers ? "nothing was started" : ""}`)

/** The warnings of a node that a check repeats. Each pattern captures its subject. */
const mistakes = [/^the jobs of (the queue .+?) only wait;/s]

export const layerReportingDefects = (
  report: (violation: Violation) => void,
  warn: (subject: string, text: string) => void,
  hasHitOutage: (queue: string, id: string) => boolean = () => false
) => {
  const judgeJob = makeJobJudge(warn, hasHitOutage)
  return Logger.layer(
    [
      Logger.make(({ cause, logLevel, message }) => {
        if (logLevel !== "Error" && logLevel !== "Warn") return
        const line = String(message)
        const violation =
          judgeJob(line, cause) ?? (logLevel === "Error" ? judgeHandler(line, cause) : undefined)
        if (violation !== undefined) report(violation)
        const [subject] = mistakes.flatMap((pattern) => pattern.exec(line)?.[1] ?? [])
        if (subject !== undefined) warn(subject, line)
      })
    ],
    { mergeWithExisting: true }
  )
}

const describeOutage = (queue: string, cause: string) =>
  `a job of the queue ${queue} failed permanently, because the fetch mock answered that its server is unavailable (${cause.split("\n")[0]}). Such a job waits for an operator; to handle it in the program, use the onFailed option of consume`

const judgeHandler = (line: string, cause: Cause.Cause<unknown>) => {
  const [, service, words] = /^(.+?) failed \([\w-]+\)(?:: (.*))?$/s.exec(line) ?? []
  if (service === undefined || isOfTheCloud(Object(Cause.squash(cause))._tag)) return undefined
  const detail = `the handler of ${service} ended in a defect: ${words ?? describeCause(cause)}`
  return new Violation({ rule: "Defect", subject: service, detail })
}

/**
 * Reports a job that is given up with the cause of its last attempt (SIM66). What the job stores of it is cut off,
 * mostly before the error that it wraps. A job that a fault has failed is left to `workflows.ts`.
 */
const makeJobJudge = (
  warn: (subject: string, text: string) => void,
  hasHitOutage: (queue: string, id: string) => boolean
) => {
  const causes = new Map<string, Cause.Cause<unknown>>()
  return (line: string, cause: Cause.Cause<unknown>): Violation | undefined => {
    const [, failed] = /^attempt \d+ of (the job .* of the queue .*) has failed$/s.exec(line) ?? []
    if (failed !== undefined) return void causes.set(failed, cause)
    const [, tag] = /^onFailed of the job .*? and retry the job: ([A-Z]\w*)/s.exec(line) ?? []
    if (tag !== undefined && !isOfTheCloud(tag))
      return new Violation({ rule: "JobFailed", subject: "", detail: line })
    const [, job = "", id, queue, how] =
      /^(the job "(.*?)" of the queue (.*?)) failed permanently([^:]*)/s.exec(line) ?? []
    if (how?.includes("is left to onFailed")) return undefined
    const last = causes.get(job)
    if (last === undefined || isOfTheCloud(Object(Cause.squash(last))._tag)) return undefined
    const text = describeCause(last)
    if (text.includes("the simulation lost the")) return undefined
    if (hasHitOutage(queue!, JSON.parse(`"${id}"`)))
      return void warn(`the outage of ${queue}`, describeOutage(queue!, text))
    const detail = `a job of the queue ${queue}, id ${id}, failed permanently: ${text}\n${adviceFor(text)}`
    return new Violation({ rule: "JobFailed", subject: "", detail })
  }
}

const adviceFor = (cause: string): string => {
  if (cause.includes("Service not found: ")) return "Add that service's layer to the App's provide."
  const withoutStack = cause.replaceAll(/^\s+at .*/gm, "")
  if (/fetch|HttpClient|\bJSON\b|\bstatus\b|\b[45]\d\d$/m.test(withoutStack))
    return "The job seems to call an external server. Mock that server's responses with the check's fetch option."
  return cause.includes("UnrecoverableError")
    ? "If this failure is intended, handle it with the onFailed option of consume."
    : "Fix the job's handler. If the failure is transient, raise maxAttempts: a crash also counts as an attempt."
}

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
  const detail = `${subject} did not respond within ${timeoutSeconds} s, although no fault was active. If it may wait that long, add "${subject}" to the mayWait option`
  return new Violation({ rule: "Stalled", subject, detail })
}
