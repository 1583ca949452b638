/** Adds up what the nodes report of their heaviest parties. */
import { groupBy } from "effect/Array"
import type { Diagnosis } from "@distri/features/monitoring/StatusServices"
import { sum } from "../page/series.ts"
import type { Usage } from "../protocol/api.ts"

interface Report {
  readonly node: string
  readonly reply: Pick<typeof Diagnosis.successSchema.Type, "subscribers" | "time"> | undefined
}

const partiesMax = 10

export const usageOf = (reports: ReadonlyArray<Report>): Usage => {
  // The windows of the nodes differ in length, so their times are added as shares.
  const times = reports
    .flatMap(({ reply }) => reply?.time ?? [])
    .flatMap(({ parties, windowMs }) =>
      parties.map((time) => ({ ...time, share: time.ms / Math.max(1, windowMs) }))
    )
    .toSorted((a, b) => b.share - a.share)
  const subscribers = reports.flatMap(({ reply }) => reply?.subscribers ?? [])
  const timesOf = groupBy(times, ({ party }) => party)
  const subscribersOf = groupBy(subscribers, ({ party }) => party)
  const all = Object.keys({ ...timesOf, ...subscribersOf })
    .map((party) => ({
      party,
      share: sum(timesOf[party]?.map(({ share }) => share) ?? []) ?? 0,
      service: timesOf[party]?.[0].service,
      subscriptions: sum(subscribersOf[party]?.map(({ subscriptions }) => subscriptions) ?? [])
    }))
    .toSorted((a, b) => b.share - a.share)
  // Whoever holds the most subscriptions is listed, however little time they take.
  const [topSubscriber] = all.toSorted((a, b) => (b.subscriptions ?? 0) - (a.subscriptions ?? 0))
  return {
    parties: all.filter((row, rank) => rank < partiesMax || row === topSubscriber),
    unknownNodes: reports.filter(({ reply }) => !reply?.time).map(({ node }) => node)
  }
}
