/**
 * Remembers the jobs whose latest attempt failed after an answer of an unavailable server (SIM82). The check generates
 * the URLs and skips the delays between attempts, so such a job can use up its attempts without any bug.
 */
import type { Intermediary } from "@distri/functions/node/Inspection"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { OnResponse } from "../kernel/platform/fetch.ts"

const CurrentAttempt = Context.Reference<{ latestStatus?: number } | undefined>(
  "@distri/simulation/app/Attempt",
  { defaultValue: () => undefined }
)

/** A mock may use other statuses for a request that it does not expect, which is a mistake to report. */
const unavailable = new Set<unknown>([429, 502, 503, 504])
/** These are mistakes in the code that handles the outage. */
const isBug = (cause: Cause.Cause<unknown>) =>
  /TypeError|ReferenceError|NotAuthorized|asSystem\(/.test(Cause.pretty(cause))

const keyOf = (queue: string, id: unknown) => JSON.stringify([queue, id])

export class Outages {
  private readonly jobs = new Set<string>()

  around(inner: Intermediary): Intermediary {
    return (name, handler, args) => {
      const [, queue] = /^the handler of the queue (.*)/s.exec(name) ?? []
      const running = inner(name, handler, args)
      if (queue === undefined) return running
      const [key, attempt] = [keyOf(queue, args[0]), {} as { latestStatus?: number }]
      return Effect.provideService(running, CurrentAttempt, attempt).pipe(
        Effect.tapCause((cause) =>
          Effect.sync(() => {
            if (unavailable.has(attempt.latestStatus) && !isBug(cause)) this.jobs.add(key)
            else this.jobs.delete(key)
          })
        )
      )
    }
  }

  readonly onResponse: OnResponse = ({ status }, context) => {
    const attempt = context && Context.get(context, CurrentAttempt)
    if (attempt) attempt.latestStatus = status
  }

  readonly hasHit = (queue: string, id: string): boolean => this.jobs.has(keyOf(queue, id))
}
