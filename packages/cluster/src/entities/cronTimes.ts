/** Finds the next time of a cron expression. `Cron.next` loses some times when the clocks go forward (WF39). */
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"

export const nextTime = (cron: Cron.Cron, ms: number): number =>
  Math.min(nextOf(cron, ms), nextLeftOut(cron, ms))

export const offsetOf = ({ tz }: Cron.Cron, ms: number) =>
  DateTime.zonedOffset(
    DateTime.setZone(DateTime.makeUnsafe(ms), Option.getOrElse(tz, DateTime.zoneMakeLocal))
  )

/** When the clocks go forward, Effect moves a time that is left out past the real times just after the change. */
const nextOf = (cron: Cron.Cron, ms: number): number => {
  let nextMs = Cron.next(cron, ms).getTime()
  if (offsetOf(cron, nextMs) <= offsetOf(cron, nextMs - shiftMaxMs)) return nextMs
  for (let earlierMs; (earlierMs = Cron.prev(cron, nextMs).getTime()) > ms;) nextMs = earlierMs
  return nextMs
}

/** No zone moves its clocks further. */
const shiftMaxMs = 2 * 3_600_000

/**
 * The times that are left out when the clocks go forward run after the change, by the old offset (WF39). Effect finds
 * them only from before the change, so it would lose all but the first.
 */
const nextLeftOut = (cron: Cron.Cron, ms: number): number => {
  const before = offsetOf(cron, ms - shiftMaxMs)
  const shiftMs = offsetOf(cron, ms) - before
  if (shiftMs <= 0) return Infinity
  const nextMs = Cron.next(
    Cron.make({ ...cron, tz: DateTime.zoneMakeOffset(before) }),
    ms
  ).getTime()
  return nextMs - ms <= shiftMs && offsetOf(cron, nextMs - shiftMs) === before ? nextMs : Infinity
}
