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
 * - This builds contexts and not layers, which would change the order of events for existing seeds.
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
import { FailureSink, sinkIn, subjectOf, subjectOn } from "@distri/rpc/request/FailureSink"
import { taskIn } from "@distri/rpc/admission/task"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import { auditAnnotation, auditUserAnnotation } from "../../node/audit.ts"
import { ListFailures } from "./FailureService.ts"
import { describe, type Described, describeDefect, describeRefusal } from "./describe.ts"
import { FailureLog } from "./FailureLog.ts"
import { secretsIn } from "./mask.ts"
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
