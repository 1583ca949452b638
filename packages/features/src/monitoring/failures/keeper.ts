/**
 * Keeps the failures of a node from its start, and serves `ListFailures` (DA30).
 *
 * **Gotchas**
 *
 * - Handlers, workers and the gateway are built outside the node, each with the program's set of loggers. If the node
 *   provided another set, that would replace the loggers of a layer beside it. So `logger` joins the program's own
 *   set, and finds the node in the context of the fiber that logs. It ignores a fiber that belongs to no node.
 * - The node also wraps the loggers in that set. It records no failures from a worker or route that provides a
 *   different set.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { CurrentLogAnnotations } from "effect/References"
import type * as Rpc from "effect/rpc/Rpc"
import { DbRead } from "@distri/functions/DbRead"
import { RestartsOften } from "@distri/rpc/base/RestartsOften"
import {
  type Defect,
  FailureSink,
  type Refusal,
  sinkIn,
  type Subject,
  subjectOf,
  subjectOn
} from "@distri/rpc/request/FailureSink"
import { taskIn } from "@distri/rpc/admission/task"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import { keyReused } from "@distri/rpc/request/InvalidPayload"
import { auditAnnotation, auditUserAnnotation } from "../../node/audit.ts"
import { ListFailures } from "./FailureService.ts"
import { FailureLog, type Occurrence } from "./FailureLog.ts"
import { mask, maskIssue, maskSecrets, secretsIn, valuesIn } from "./mask.ts"
import { guardLoggers, isFailure, type KnowsSecrets } from "./output.ts"

interface Keeper extends FailureSink, KnowsSecrets {
  readonly log: (options: Logger.Options<unknown>) => void
}

const logger = Logger.make((options) => {
  if (isFailure(options)) (sinkIn(options.fiber.context) as Partial<Keeper>).log?.(options)
})

/** By node. Under `distri dev`, a save restarts the node in the same process (DA50). */
const acrossSaves = new Map<string, FailureLog>()

/** `sink` is for the node and all that is built on it, `handler` for its server, and `context` gains the sink. */
export const make = (node: string, context: Context.Context<never>) => {
  const clock = Context.get(context, Clock.Clock)
  const earlier = Context.get(context, RestartsOften) ? acrossSaves : undefined
  const failures = earlier?.get(node) ?? new FailureLog(node, clock.currentTimeMillisUnsafe())
  earlier?.set(node, failures)
  const keep = (describeIt: () => Described | undefined) => {
    try {
      const described = describeIt()
      if (described) failures.add({ ...described, atMs: clock.currentTimeMillisUnsafe() })
    } catch {
      // A getter of the program's error or payload has thrown. That must not fail the code that reports.
    }
  }
  /** The lines of defects that are about to be logged, with their secrets. The log level may keep them from ever arriving. */
  const expected = new Map<unknown, ReadonlyArray<string>>()
  const keeper: Keeper = {
    defect: (line, defect) => {
      if (expected.size >= 64) expected.delete(expected.keys().next().value)
      if (line.length < 8000) expected.set(line, secretsIn(defect.payload))
      keep(() => describeDefect(line, defect))
    },
    refusal: (error, subject) => keep(() => describeRefusal(error, subject)),
    log: (options) => {
      if (!expected.delete([options.message].flat()[0])) keep(() => describeLine(options))
    },
    secretsOf: ({ fiber, message }) =>
      expected.get([message].flat()[0]) ?? secretsIn(subjectIn(fiber).payload),
    attach: (other) => {
      guardLoggers(other, logger)
      return Context.add(other, FailureSink, keeper)
    }
  }
  return {
    context: keeper.attach(context),
    sink: Context.make(FailureSink, keeper),
    handler: handlerOf(failures)
  }
}

const subjectIn = (fiber: Logger.Options<unknown>["fiber"]) =>
  subjectOn(Context.getOrUndefined(fiber.context, DbRead)) ??
  subjectOf(fiber.getRef(CurrentRequest))

const handlerOf = (failures: FailureLog) => {
  const handler = ({ after, limit = Infinity, ...filter }: Rpc.Payload<typeof ListFailures>) =>
    Effect.succeed({
      failures: failures.list(filter, after).slice(-limit),
      cursor: failures.cursor,
      startedMs: failures.startedMs
    })
  const registration = { tag: ListFailures._tag, handler, context: Context.empty() }
  return Context.make(Context.Service<never, unknown>(ListFailures.key), registration)
}

/** Of the annotations only those of an audit line are read, and an object among the arguments is left out. */
const describeLine = ({ cause: given, fiber, logLevel, message }: Logger.Options<unknown>) => {
  const parts = [message].flat()
  const error = parts.find((part) => part instanceof Error)
  const cause = given.reasons.length === 0 && error ? Cause.fail(error) : given
  const line = parts
    .filter((part) => part !== error)
    .map((part) => (Object(part) === part ? "[object]" : String(part)))
    .join(" ")
  const { account, service } = taskIn(fiber.context, "")
  const subject = subjectIn(fiber)
  const { [auditAnnotation]: isAudit, [auditUserAnnotation]: id } =
    fiber.getRef(CurrentLogAnnotations)
  // An audit line names the document or the user of its payload on purpose.
  if (isAudit === true) return describe("operator", line, cause, { user: JSON.stringify({ id }) })
  const kind = Cause.hasDies(cause) ? "defect" : logLevel === "Warn" ? "warning" : "error"
  return describe(kind, line, cause, {
    ...subject,
    service:
      subject.service ??
      (service.replace(/^the (?:queue|consumer|workflow|route) /, "") || undefined),
    party: subject.party ?? account
  })
}

// Turns a defect, a refusal or a log line into the masked texts that a node keeps of it.

export type Described = Omit<Occurrence, "atMs">

const errorsMax = 5
/** So that a long message leaves room for the frames. */
const headingMaxLength = 600

/** `line` says what has happened, and may be empty if `cause` says it. */
export const describe = (
  kind: string,
  line: string,
  cause: Cause.Cause<unknown>,
  { headers, party, payload, payloadJson, service, user: userText }: Subject
): Described => {
  const { id: _, ...ofUser } = Object(parse(userText))
  const user = userOf(userText, party)
  const values = valuesIn([payload, parse(payloadJson), headers, ofUser])
  const errors = Cause.prettyErrors(cause).flatMap(withCauses).slice(0, errorsMax)
  const headings = errors.map(({ message, name }) =>
    mask(`${name}: ${message}`, values).slice(0, headingMaxLength)
  )
  const stack = errors.map((error, at) => [headings[at], ...framesOf(error)].join("\n"))
  // The line of a consumer quotes its error already.
  const isQuoted = errors.length > 0 && line.includes(errors[0]!.message.slice(0, 100))
  const message = [mask(line, values), !isQuoted && headings[0]].filter(Boolean).join(": ")
  return { kind, service, user, message, stack: stack.join("\nCaused by ") || undefined }
}

const describeDefect = (line: string, defect: Defect): Described => {
  const { cause, reference } = defect
  const isSaidByCause = reference !== undefined && cause.reasons.length > 0
  const kind = Cause.hasDies(cause) || reference !== undefined ? "defect" : "error"
  return { ...describe(kind, isSaidByCause ? "" : line, cause, defect), reference }
}

/** Undefined for a refusal that is a part of normal work, such as that of a node which stops. */
export const describeRefusal = (error: Refusal, subject: Subject): Described | undefined => {
  const { _tag } = error
  const { issue = error.message, reason = error.message } = Object(error)
  // These hold no data, and come in floods when the node has no time to spare. The time to wait would keep them apart.
  const plain = (text: string) => {
    const { party, service, user } = subject
    return { kind: "refusal", service, user: userOf(user, party), message: `${_tag}: ${text}` }
  }
  const masked = (text: string) => plain(describe("refusal", text, Cause.empty, subject).message)
  switch (_tag) {
    case "NotAuthorized":
      return masked(reason)
    case "InvalidPayload":
      if (issue === keyReused) return plain(issue)
      return masked(maskIssue(issue) || "the payload does not fit its schema")
    case "TooManyCalls":
      return plain("the call is beyond the limit of its service")
    case "Overloaded":
      return plain(`the node has no capacity (${reason})`)
    case "DeadlineExceeded":
    case "BodyTooLarge":
      return plain(error.message)
    default:
      return undefined
  }
}

const userOf = (json: string | undefined, party = "") => {
  const { id } = Object(parse(json))
  return typeof id === "string" ? id : partyPattern.exec(party)?.[1]
}

const partyPattern = /^(?:background work for )?user (.*?)(?: of the key \S+)?$/s

const parse = (json: string | undefined): unknown => {
  try {
    return json && JSON.parse(json)
  } catch {
    return undefined
  }
}

const withCauses = (error: Error): Array<Error> =>
  error.cause instanceof Error ? [error, ...withCauses(error.cause)] : [error]

/** A stack begins with the message, of which a line may look like a frame. */
const framesOf = ({ message, stack = "" }: Error) => {
  const ofMessage = new Set(message.split("\n"))
  return stack
    .split("\n")
    .slice(1)
    .filter((line) => /^ {4}at /.test(line) && !ofMessage.has(line))
    .map((line) =>
      line.replace(/^(.*?)((?::\d+:\d+)?\)?)$/, (_, place, end) => maskSecrets(place) + end)
    )
}
