/**
 * Names the permissions that the NATS user lacks (JS10). A server refuses a subscription, or a message
 * without a request, only by a notice on the connection, so the caller would wait in silence.
 */
import { type NatsConnection, PermissionViolationError } from "@nats-io/transport-node"
import * as Effect from "effect/Effect"

/** Some subjects contain an id, so their number has no bound. */
const subjectsMax = 32

export const remedy = ({ operation, subject }: PermissionViolationError): string =>
  `let the NATS user ${operation === "publish" ? "publish" : "subscribe"} to ${subject}`

/** Logs each refused subject once, until `nats` is closed. */
export const logViolations = (nats: NatsConnection) =>
  Effect.map(Effect.context<never>(), (context) => {
    const logged = new Set<string>()
    const follow = async () => {
      for await (const status of nats.status()) {
        if (status.type !== "error" || !(status.error instanceof PermissionViolationError)) continue
        const { subject } = status.error
        if (logged.has(subject) || logged.size >= subjectsMax) continue
        logged.add(subject)
        Effect.runForkWith(context)(
          Effect.logError(`${consequenceOf(subject)}; ${remedy(status.error)}`)
        )
      }
    }
    void follow()
  })

const consequenceOf = (subject: string) => {
  if (subject.endsWith(".live.>"))
    return "this node polls for new entries, which delays writes by up to a second"
  if (subject.startsWith("$JS.API.STREAM.PURGE."))
    return "the stream cannot be compacted, so writes stop once it is full"
  if (subject.startsWith("$JS.API.STREAM.MSG.GET."))
    return "this node cannot read the stream, or check it for a rollback"
  return "NATS refuses a message that this node needs"
}
