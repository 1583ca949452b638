/** `distri engine move`: moves a running cloud to PostgreSQL. `steps.ts` has the protocol. */
import * as Command from "effect/cli/Command"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import { dedupeWith } from "effect/Array"
import { Address, Client } from "@distri/core"
import { IndexStats, type SlowQuery } from "@distri/database/protocol/IndexStats"
import { scanMaxDefault } from "@distri/store/state/Base"
import { summarize } from "../restore/backupFile.ts"
import { clientLayer, currentStats, hasReplied } from "../terminal/Connection.ts"
import { booleanFlag, textFlag } from "../terminal/Flags.ts"
import { describe, formatBytes, formatNumber, note, plural, report } from "../terminal/Output.ts"
import { failCommand, UserError } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import * as Steps from "./steps.ts"
import type { Status } from "./steps.ts"

const flags = {
  to: textFlag(
    "to",
    "URL",
    "A PostgreSQL schema that is new or empty. The password may be in PGPASSWORD"
  ),
  dryRun: booleanFlag(
    "dry-run",
    "Shows the expected size, and what would be slow or refused on PostgreSQL. With --to, also checks the schema. Changes nothing"
  ),
  cancel: booleanFlag("cancel", "Lets the cloud accept writes again, unless the copy can"),
  force: booleanFlag(
    "force",
    "With --cancel: does not check PostgreSQL. Use it only if the copy does not exist, or is gone for good"
  )
}

const urlForm = "postgres://USER@HOST:PORT/DATABASE?schema=NAME"

const open = Effect.fnUntraced(function* (url: string | undefined) {
  // Only the scheme is quoted, because the rest may have a password.
  const scheme = url?.match(/^([a-z][a-z\d+.-]*):\/\//i)?.[1]
  if (url === undefined || scheme === undefined)
    return yield* failCommand(`name the schema with --to ${urlForm}`)
  if (!/^postgres(ql)?$/i.test(scheme))
    return yield* failCommand(`the scheme "${scheme}" is not supported; use --to ${urlForm}`)
  const Move = yield* Effect.tryPromise({
    try: () => import("@distri/postgres/move"),
    catch: (error) =>
      new UserError({ issue: `${(error as Error).message}\ninstall @distri/postgres` })
  })
  return yield* Move.open(url, yield* Progress.counter("verifying", undefined, formatBytes))
})

const nextStep =
  "The old cloud refuses writes. Stop all its nodes, then start them with this URL in DISTRI_ENGINE, and without DISTRI_DATA."

const moveTo = Effect.fnUntraced(function* (url: string | undefined) {
  const to = yield* open(url)
  const context = yield* Effect.context<Effect.Services<ReturnType<typeof note>>>()
  const copied = yield* Steps.move(
    {
      ...to,
      copy: (bytes, id) => Effect.provide(to.copy(Progress.ofBytes(bytes, "copying"), id), context)
    },
    (text) => Effect.provide(note(text), context)
  )
  if (copied === undefined)
    return yield* report({ moved: true }, `the move to ${to.title} has finished\n${nextStep}`)
  const { json, text } = summarize("", copied)
  yield* report(
    { ...json, file: undefined, moved: true },
    `moved and verified ${text}\nDistri's own documents, such as jobs and events, have moved too, and are not counted.\n${nextStep}`
  )
})

/** The hold stores no login, so the operator must complete the URL. */
const cancelNeedsUrl = (title: string) =>
  `writes are held for a move to ${title}. To cancel it, give its URL, so that the copy can be checked:\n  distri engine move --cancel --to "${title.replace(/^PostgreSQL at /, "postgres://USER@")}"`

const cancelMove = Effect.fnUntraced(function* (url: string | undefined, force: boolean) {
  if (force) return yield* Steps.cancel(undefined)
  if (url !== undefined) return yield* Steps.cancel(yield* open(url))
  const { held } = yield* Steps.status
  return held === undefined ? false : yield* failCommand(cancelNeedsUrl(held.title))
})

const previewMove = Effect.fnUntraced(function* (url: string | undefined) {
  const status = yield* Steps.status
  if (status.isOnPostgres) return yield* failCommand(Steps.alreadyOnPostgres)
  if (url !== undefined) yield* (yield* open(url)).requireEmpty
  yield* preview(status)
})

export const move = Command.make(
  "move",
  flags,
  Effect.fnUntraced(
    function* ({ cancel, dryRun, force, to }) {
      if (force && !cancel) return yield* failCommand("--force needs --cancel")
      if (dryRun && cancel) return yield* failCommand("give either --dry-run or --cancel")
      if (dryRun) return yield* previewMove(to)
      if (!cancel) return yield* moveTo(to)
      const cancelled = yield* cancelMove(to, force)
      yield* report(
        { cancelled },
        `${cancelled ? "the move is cancelled" : "no move has begun"}, so the cloud accepts writes`
      )
    },
    Effect.scoped,
    Effect.provide([clientLayer, SecureRandom.layerWebCrypto])
  )
).pipe(
  describe(
    "Moves the running cloud to PostgreSQL: holds all writes, including background work, then copies and verifies the database. Reads continue. The old cloud refuses writes from then on, unless you cancel the move. If the command is killed, repeat it",
    "distri engine move --dry-run",
    'distri engine move --to "postgres://shop@db/shop?schema=shop"',
    'distri engine move --to "postgres://shop@db/shop?schema=shop" --cancel'
  )
)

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

/** Names what would be slow or refused on PostgreSQL, and estimates the size of the tables (PG106). */
const preview = Effect.fnUntraced(function* (status: Status) {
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
