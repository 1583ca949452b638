/** Formats what `distri stats` says of a node besides its counters, for a terminal of 100 columns. */
import type { Diagnosis as Service, Stats } from "@distri/core"
import type { PoolStats } from "@distri/rpc/threads/pure/ThreadLoads"
import {
  type Columns,
  formatBytes,
  formatDuration,
  formatNumber,
  oneLine,
  plural,
  table
} from "./terminal/Output.ts"

export type Diagnosis = typeof Service.successSchema.Type

const columns = 100
const labelColumns = 28
const rowsMax = 5
const shareMin = 0.001
const stretchMinMs = 100
/** From here on the node warns too. */
const nearlyFull = 0.7

/** Breaks `text` at spaces. `head` begins the first line, and the others are indented as far. */
const wrap = (head: string, text: string) => {
  const lines = oneLine(text).match(
    new RegExp(`\\S.{0,${Math.max(20, columns - head.length) - 1}}(?= |$)|\\S+`, "g")
  )
  return head + (lines ?? []).join(`\n${" ".repeat(head.length)}`)
}

/** A line like those of `Stats.render`. */
export const field = (label: string, text: string) => wrap(`  ${label}:`.padEnd(labelColumns), text)

const indented = (text: string) => text.replaceAll(/^/gm, "    ")
const percent = (ratio: number) => `${formatNumber(100 * ratio)} %`
const event = (agoMs: number, text: string) =>
  wrap(`    ${formatDuration(agoMs)} ago`.padEnd(18), text)

export const renderDiagnosis = (stats: Stats.Stats, diagnosis: Diagnosis): Array<string> => [
  ...(diagnosis.loading === undefined ? [] : [field("Loading", `it ${diagnosis.loading}`)]),
  ...(diagnosis.database === undefined ? [] : renderDatabase(diagnosis.database)),
  ...renderTime(stats, diagnosis),
  field("Stalls", diagnosis.stalls.length === 0 ? "none" : "the latest"),
  ...diagnosis.stalls
    .slice(-rowsMax)
    .map(({ agoMs, party, reason }) => event(agoMs, party ? `${reason}, for ${party}` : reason))
]

export const renderPool = ({ busy, queued, replaced, services, threads }: PoolStats): string => {
  const names = services.map(({ name }) => name).join(", ") || "internal services"
  return field(
    "Thread Pool",
    `${names}: ${busy} of ${threads} busy, ${plural(queued, "call")} queued, ${plural(replaced, "thread")} replaced`
  )
}

const renderForecast = ({ collection, fullInMs }: { collection?: string; fullInMs: number }) =>
  field(
    "DB Forecast",
    `full in ${formatDuration(fullInMs)} at the current rate${collection ? `; ${collection} grows fastest` : ""}`
  )

const renderDatabase = (database: NonNullable<Diagnosis["database"]>) => {
  const { bytes, cure, documents, forecast, largest, limit, resultBytes, utilization } = database
  const size = `${plural(documents, "document")}, ${formatBytes(bytes)}`
  const results =
    resultBytes < 1e6 ? "" : `, and ${formatBytes(resultBytes)} of results for retries`
  const advice = utilization < nearlyFull && !forecast?.isSoon ? "" : `. ${cure}`
  const rows = table(largest, {
    COLLECTION: ({ name }) => name,
    DOCUMENTS: (one) => one.documents,
    SIZE: (one) => formatBytes(one.bytes),
    "OF THAT INDEXES": ({ indexBytes }) => formatBytes(indexBytes)
  })
  return [
    field(
      "DB Full",
      `${percent(utilization)} of ${limit === "memory" ? "the memory that it may use" : limit}: ${size}${results}${advice}`
    ),
    ...(forecast === undefined ? [] : [renderForecast(forecast)]),
    ...(largest.length === 0 ? [] : [indented(rows)])
  ]
}

const renderTime = ({ load }: Stats.Stats, { subscribers = [], time }: Diagnosis) => {
  const heap = `the heap is ${Math.round(100 * load.heapRatio)} % full`
  const loop = field("Event Loop Delay", `p99 ${formatDuration(load.eventLoopP99Ms)}; ${heap}`)
  if (time === undefined)
    return [loop, field("Time by User", "hidden: give the cloud key in DISTRI_KEY")]
  const { longest } = time
  type Row = (typeof time.parties)[number]
  const share = ({ ms }: Row) => ms / Math.max(1, time.windowMs)
  const amounts = {
    TIME: ({ ms }: Row) => `${(ms / 1000).toFixed(2)} s`,
    SHARE: (row: Row) => `${(100 * share(row)).toFixed(1)} %`
  }
  const [party, service] = [(row: Row) => row.party, (row: Row) => row.service]
  const window = `in the last ${formatDuration(time.windowMs)}`
  const ranking = (label: string, all: ReadonlyArray<Row>, cells: Columns<Row>) => {
    const rows = all.filter((row) => share(row) >= shareMin).slice(0, rowsMax)
    return rows.length === 0
      ? [field(label, `hardly any ${window}`)]
      : [field(label, window), indented(table(rows, cells))]
  }
  const holders = table(subscribers, {
    WHO: (one) => one.party,
    SUBSCRIPTIONS: ({ subscriptions }) => subscriptions
  })
  return [
    loop,
    ...ranking("Time by User", time.parties, { WHO: party, ...amounts, "MOST OF IT IN": service }),
    ...ranking("Time by Service", time.services, {
      SERVICE: service,
      ...amounts,
      "MOST OF IT FOR": party
    }),
    ...(longest === undefined || longest.ms < stretchMinMs
      ? []
      : [
          field(
            "Longest Stretch",
            `${formatDuration(longest.ms)} without a pause in ${longest.service}, for ${longest.party}`
          )
        ]),
    ...(subscribers.length === 0
      ? []
      : [field("Live Queries", "top subscribers"), indented(holders)])
  ]
}

/** One line for each change of the leader, from the node that knows most about it: the former leader, if it runs. */
export const renderLeaderChanges = (
  nodes: ReadonlyArray<{ readonly node: string; readonly diagnosis: Diagnosis }>
): Array<string> => {
  const knowledge = (node: string, { cause, from }: Diagnosis["leaderChanges"][number]) =>
    node === from ? 2 : Number(cause !== "unknown")
  const accounts = nodes
    .flatMap(({ diagnosis, node }) => diagnosis.leaderChanges.map((change) => ({ change, node })))
    .toSorted((a, b) => knowledge(b.node, b.change) - knowledge(a.node, a.change))
    .map(({ change }) => change)
  const changes = Array.from(new Set(accounts.map(({ term }) => term)), (term) => {
    const ofTerm = accounts.filter((change) => change.term === term)
    // The former leader may have learnt of its successor late.
    return { ...ofTerm[0]!, agoMs: Math.max(...ofTerm.map(({ agoMs }) => agoMs)) }
  }).toSorted((a, b) => a.term - b.term)
  if (changes.length === 0) return []
  return [
    "Leader changes",
    ...changes
      .slice(-2 * rowsMax)
      .map(({ agoMs, from, reason, term, to }) =>
        event(agoMs, `${to} leads in term ${term}: ${from} ${reason}`)
      )
  ]
}
