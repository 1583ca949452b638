/** Logs a warning that each run of a handler may have cause for only once a day. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

/** Logs `message`, unless it has had this `subject` of the `topic` today, or a hundred others. */
export type Warn = (topic: string, subject: string, message: () => string) => void

const subjectsMax = 100
const dayNanos = 86_400_000_000_000n

export const makeWarn = (context: Context.Context<never>): Warn => {
  const clock = Context.get(context, Clock.Clock)
  const subjectsByTopic = new Map<string, Set<string>>()
  let untilNanos = 0n
  return (topic, subject, message) => {
    const now = clock.monotonicTimeNanosUnsafe()
    if (now >= untilNanos) {
      subjectsByTopic.clear()
      untilNanos = now + dayNanos
    }
    const subjects = subjectsByTopic.get(topic) ?? new Set()
    if (subjects.has(subject) || subjects.size >= subjectsMax) return
    subjectsByTopic.set(topic, subjects.add(subject))
    Effect.runForkWith(context)(Effect.logWarning(message()))
  }
}
