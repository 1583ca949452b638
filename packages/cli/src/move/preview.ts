/** Names what would be slow or refused on PostgreSQL, and estimates the size of the tables (PG106). */
import { Address, Client } from "@distri/core"
import { IndexStats, type SlowQuery } from "@distri/database/protocol/IndexStats"
import { scanMaxDefault } from "@distri/store/state/Base"
import { dedupeWith } from "effect/Array"
import * as Effect from "effect/Effect"
import { currentStats, hasReplied } from "../terminal/Connection.ts"
import { formatBytes, formatNumber, plural, report } from "../terminal/Output.ts"
import type { Status } from "./steps.ts"

/** The bytes on the server besides the content: the header and columns of a row, and its key in a B-tree. */
const documentOverhead = 150
const entryOverhead = 130

const expectedBytes = ({ documentBytes, documents, entries, entryBytes }: Status["totals"]) =>
  Math.round(
    1.3 * documentBytes + documents * documentOverhead + 2 * entryBytes + entries * entryOverhead
  )

/** One for each shape, with the largest mean of any node. */
const scansOf = (queries: ReadonlyArray<SlowQuery>, maxScanned: number) => {
  const sorted = queries
    .map(({ collection, examined, index, isWrite, reason, shape, times }) => {
      const mean = Math.round(examined / times)
      const effect = mean <= maxScanned ? "slow" : isWrite ? "refused" : "refused in a mutation"
      return { collection, shape, examined: mean, effect, index, reason }
    })
    .toSorted((a, b) => b.examined - a.examined)
  return dedupeWith(sorted, (a, b) => a.collection === b.collection && a.shape === b.shape)
}

const section = (title: string, lines: ReadonlyArray<string>) =>
  lines.length === 0 ? [] : [`${title}:`, ...lines.map((line) => `  ${line}`)]

export const preview = Effect.fnUntraced(function* (status: Status) {
  const { held, maxScanned = scanMaxDefault, optionIssues, totals } = status
  const { call } = yield* Client
  const nodes = (yield* currentStats).filter(hasReplied)
  const replies = yield* Effect.forEach(nodes, ({ address }) =>
    call(IndexStats, undefined, { node: Address.Address.make(address) })
  )
  const scans = scansOf(
    replies.flatMap(({ slowQueries }) => slowQueries),
    maxScanned
  )
  const large = (nodes[0]?.collections ?? [])
    .filter(({ documents, name }) => documents > maxScanned && !name.startsWith("distri--"))
    .map(({ documents, name }) => ({ name, documents }))
  const bytes = expectedBytes(totals)
  const { systemDocuments } = totals
  const documents = totals.documents - systemDocuments
  const text = [
    `expected size: about ${formatBytes(bytes)} for ${plural(documents, "document")} and ${formatNumber(systemDocuments)} of Distri's own, with indexes, plus the history of changes and the write-ahead log`,
    ...section(
      "searches without a suitable index",
      scans.map(
        ({ collection, effect, examined, index, reason, shape }) =>
          `${effect}: ${collection} ${shape} examines ${plural(examined, "document")}; ${index ? `add the index ${index}` : (reason ?? "narrow its filter")}`
      )
    ),
    `${scans.length === 0 ? "no search has lacked an index" : "these are the searches"} in the last day, or since the nodes started`,
    ...section(
      `a write or mutation that scans one of these collections is refused, at ${formatNumber(maxScanned)} documents (maxScanned)`,
      large.map(({ documents, name }) => `${name}: ${plural(documents, "document")}`)
    ),
    ...section("node options", optionIssues),
    ...(held === undefined ? [] : [`writes are held for a move to ${held.title}`])
  ]
  const json = { documents, systemDocuments, bytes, maxScanned, scans, large, optionIssues }
  yield* report({ ...json, heldFor: held?.title }, text.join("\n"))
})
