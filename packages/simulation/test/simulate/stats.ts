/** Sums the statistics of many runs, to reveal a search that exercises nothing. */
import type { RunStats } from "../consensus/Report.ts"

export type Totals = Readonly<Record<keyof RunStats | "runs", number>>

export const noStats: Totals = {
  runs: 0,
  elections: 0,
  appliedEntries: 0,
  acknowledgedWrites: 0,
  reads: 0,
  rejections: 0,
  snapshots: 0,
  snapshotInstalls: 0,
  crashes: 0,
  disksLost: 0,
  confChanges: 0,
  livenessChecks: 0,
  minorityPartitions: 0,
  lateElections: 0,
  quorumLost: 0,
  messages: 0,
  droppedMessages: 0
}

export const addStats = (left: Totals, right: Totals): Totals => {
  const sum = { ...left } as Record<keyof Totals, number>
  for (const name of Object.keys(sum) as Array<keyof Totals>) sum[name] += right[name]
  return sum
}

/** Formats the statistics as one line. */
export const describeStats = (stats: Totals): string =>
  `${stats.elections} elections, ${stats.appliedEntries} entries applied, ${stats.acknowledgedWrites} writes and ` +
  `${stats.reads} reads answered, ${stats.snapshotInstalls} snapshots installed, ${stats.confChanges} changes of ` +
  `membership applied, ${stats.crashes} crashes, ${stats.disksLost} disks lost, ` +
  `${stats.minorityPartitions} minorities cut off, ${stats.lateElections} late elections, ` +
  `${stats.runs - stats.livenessChecks} runs not judged by RA18`
