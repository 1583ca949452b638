import { assert, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import { hourOf, type Segment } from "@distri/features/backup/pure/ArchiveKeys"
import * as LiveChain from "@distri/features/backup/pure/LiveChain"
import * as LogArchive from "@distri/features/backup/pure/LogArchive"
import * as RestorePoints from "@distri/features/backup/pure/RestorePoints"
import * as Retention from "@distri/features/backup/pure/Retention"
import { latestOf } from "@distri/features/backup/pure/Staleness"
import { inHistory } from "@distri/features/backup/pure/StoredBackups"
import { seeded } from "../cloud/support.ts"

it.prop(
  "[CB29] the live chain is the one that no other beats, in any order of the listing",
  { seed: Schema.Int },
  ({ seed }) => {
    const random = seeded(seed)
    for (let round = 0; round < 20; round++) {
      const { chains } = archiveOf(drawChains(random))
      const own = chains.filter(({ cloud, last }) => cloud === "a" && last !== undefined)
      const isMarked = (from: number, before: number) =>
        chains.some(
          ({ cloud, endsEra, number }) =>
            cloud === "a" && endsEra && from <= number && number < before
        )
      const beats = (a: LogArchive.ListedChain, b: LogArchive.ListedChain) =>
        isMarked(b.number, a.number) ||
        (!isMarked(a.number, b.number) && a.last!.to.index > b.last!.to.index)
      const unbeaten = own.filter((chain) => !own.some((other) => beats(other, chain)))
      const live = LiveChain.of(chains, "a")
      assert.strictEqual(LiveChain.of(chains.toReversed(), "a")?.name, live?.name)
      assert.strictEqual(live === undefined, own.length === 0)
      if (live === undefined) continue
      assert.isTrue(unbeaten.some(({ name }) => name === live.name))
      assert.strictEqual(live.isAbandoned, isMarked(live.number, Infinity))
    }
  }
)

it.prop(
  "[CB29] a restore and the stale check find the same last state, and retention keeps it",
  { seed: Schema.Int },
  ({ seed }) => {
    const random = seeded(seed)
    for (let round = 0; round < 20; round++) {
      const archive = archiveOf(drawChains(random).filter(({ cloud }) => cloud === "a"))
      const [live, target] = [LiveChain.of(archive.chains, "a"), RestorePoints.find(archive)]
      if (live === undefined || "issue" in target) continue
      const { chain, to } = target.range
      assert.strictEqual(latestOf(archive, "a")!.index, to.index)
      assert.isTrue(to.index >= live.last!.to.index || chain!.era > live.era)
      const after = rotated(archive, 2 + Math.floor(random() * 2))
      assert.strictEqual(LiveChain.of(after.chains, "a")?.name, live.name)
      assert.strictEqual(latestOf(after, "a")!.index, to.index)
      assert.strictEqual(
        LogArchive.basesOf(after, live)[0]?.name,
        LogArchive.basesOf(archive, live)[0]?.name
      )
    }
  }
)

const overtaken: ReadonlyArray<Sketch> = [
  { number: 1, start: 0, end: 20, backups: [1] },
  { number: 2, start: 8, end: 9, backups: [10] }
]

it("[CB29] a dead chain causes no gap and no second history, and its backup serves the live chain", () => {
  const archive = archiveOf(overtaken)
  assert.deepStrictEqual(rangesIn(archive), [[1, 20]])
  const after = rotated(archive, 2)
  assert.deepStrictEqual(rangesIn(after), [[10, 20]])
  assert.deepStrictEqual(hoursIn(after), [[], [2, 3, 4, 5]])
})

it("[CB29] a dead chain's backup serves the live chain only if that still has the log", () => {
  const [live, dead] = overtaken
  const archive = archiveOf([{ ...live!, backups: [17], hours: [4, 5] }, dead!])
  assert.deepStrictEqual(rangesIn(archive), [
    [17, 20],
    [10, 10]
  ])
})

it("[CB29] retention keeps the hour that ties a dead chain's backup to an idle live chain", () => {
  const [live, dead] = overtaken
  const archive = archiveOf([{ ...live!, hours: [0, 1, 5] }, dead!])
  assert.deepStrictEqual(rangesIn(rotated(archive, 2)), [[10, 20]])
})

it("[CB7] [CB29] the live chain stays while it waits for a backup, and keeps its last one", () => {
  const waiting = archiveOf([
    { ...overtaken[0]!, backups: [] },
    { number: 2, start: 8, end: 9 }
  ])
  assert.deepStrictEqual(hoursIn(rotated(waiting, 1)), [[], [0, 1, 2, 3, 4, 5]])
  assert.deepStrictEqual(rangesIn(rotated(archiveOf([overtaken[0]!]), 1)), [[1, 20]])
})

it("[CB29] an abandoned history stays behind, although a late clock gives the new one earlier times", () => {
  const archive = archiveOf([
    { number: 1, start: 0, end: 20, backups: [15] },
    { number: 2, start: 8, end: 9, endsEra: true },
    { number: 3, start: 3, end: 6, backups: [4, 5] }
  ])
  assert.deepStrictEqual(statuses(rotated(archive, 4)), [
    [4, "current"],
    [15, "abandoned"]
  ])
  assert.deepStrictEqual(statuses(rotated(archive, 3)), [[4, "current"]])
})

it("[CB29] without a marker, as release 0.4.0 has left it, the history with later times is live", () => {
  const [later, ...others] = archiveOf([overtaken[0]!, { number: 2, start: 30, end: 31 }]).chains
  const last = { to: { ...later!.last!.to, index: 5 } } as Segment
  assert.strictEqual(LiveChain.of([{ ...later!, last }, ...others], "a")!.number, 2)
})

/** Positions are versions, of which an hour has four. */
interface Sketch {
  readonly number: number
  readonly start: number
  readonly end: number | undefined
  readonly cloud?: string
  readonly backups?: ReadonlyArray<number>
  readonly hours?: ReadonlyArray<number>
  readonly endsEra?: boolean
}

const at = (index: number) => ({ index, time: index * 900_000 })

const drawChains = (random: () => number): ReadonlyArray<Sketch> => {
  const below = (count: number) => Math.floor(random() * count)
  return Array.from({ length: below(6) }, () => {
    const start = below(20)
    const end = random() < 0.15 ? undefined : start + below(12)
    return {
      number: 1 + below(5),
      start,
      end,
      cloud: random() < 0.85 ? "a" : "b",
      backups: Array.from({ length: end === undefined ? 0 : below(3) }, () => start + below(12)),
      endsEra: random() < 0.2
    }
  })
}

const archiveOf = (sketches: ReadonlyArray<Sketch>): LogArchive.LogArchive => {
  const all = sketches.map(({ backups = [], cloud = "a", end, start, ...rest }, id) => {
    const [first, last] = [hourOf(at(start).time), hourOf(at(end ?? start).time)]
    const stored = backups.map((index, each) => ({
      name: `backup-${id}-${each}`,
      atMs: each,
      cloud,
      size: 1,
      isVerified: true,
      position: at(index)
    }))
    const chain: LogArchive.ListedChain = {
      name: `chain-${id}`,
      cloud,
      start: at(start),
      createdMs: 0,
      hours: Array.from({ length: last - first + 1 }, (_, hour) => first + hour),
      links: stored.map(({ name }) => ({ key: name, backup: name, kind: "scheduled" })),
      last: end === undefined ? undefined : ({ to: at(end) } as Segment),
      ...rest
    }
    return { chain, stored }
  })
  return {
    ownership: { owner: "a", copies: [] },
    backups: inHistory(
      all.flatMap(({ stored }) => stored),
      ["a"]
    ),
    chains: all.map(({ chain }) => chain).toSorted((a, b) => b.number - a.number)
  }
}

/** What remains after a rotation. Its new backup counts towards `keep`, but is not in the archive. */
const rotated = (archive: LogArchive.LogArchive, keep: number): LogArchive.LogArchive => {
  const rotation = { earlier: archive, isNewScheduled: true, keep, shipping: "a" }
  const outdated = Retention.outdatedBackups(archive, rotation)
  const backups = archive.backups.filter((backup) => !outdated.includes(backup))
  const chains = Retention.unneeded({ ...archive, backups }, "a").map((unneeded) => {
    const { chain, hasUnneededMarker } = unneeded
    const hours = chain.hours.filter((hour) => !unneeded.hours.includes(hour))
    const links = chain.links.filter((link) => !unneeded.links.some(({ key }) => key === link.key))
    const last = hours.length > 0 ? chain.last : undefined
    return { ...chain, hours, links, last, endsEra: chain.endsEra === true && !hasUnneededMarker }
  })
  return { ...archive, backups, chains }
}

const rangesIn = (archive: LogArchive.LogArchive) =>
  LogArchive.ranges(archive).map(({ from, to }) => [from.index, to.index])

const statuses = (archive: LogArchive.LogArchive) =>
  LogArchive.ranges(archive).map((range) => [
    range.from.index,
    RestorePoints.statusOf(archive, range)
  ])

const hoursIn = ({ chains }: LogArchive.LogArchive) => chains.map(({ hours }) => hours)
