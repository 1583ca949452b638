/** `distri logs`: shows and follows what has failed on the nodes, and finds a failure by the reference of a 500. */
import { Client } from "@distri/core"
import { type Failure, failureKinds } from "@distri/features/monitoring/failures/FailureService"
import {
  type FailureQuery,
  type GatheredFailures,
  gatherFailures
} from "@distri/core/operator/gatherFailures"
import { similarName } from "@distri/rpc/base/similarName"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { discoverViews, withClient } from "./terminal/Connection.ts"
import { argument, booleanFlag, countFlag, textFlag } from "./terminal/Flags.ts"
import { describe, formatNumber, note, notFound, oneLine, report } from "./terminal/Output.ts"
import { failCommand } from "./terminal/Program.ts"

const pollEvery = "1 second"
/** A message with its stack takes a screen, so a search that finds more shows lines. */
const detailedMax = 3

const gather = (query: FailureQuery) => Client.use((client) => gatherFailures(client, query))

const timeOf = (atMs: number) => `${new Date(atMs).toISOString().slice(0, 19)}Z`

const lineOf = ({ atMs, count, kind, message, node, reference, service, user }: Failure) => {
  const facts = [
    service,
    user !== undefined && `user ${user}`,
    reference !== undefined && `[${reference}]`,
    count > 1 && `(${formatNumber(count)} times)`
  ]
  return oneLine([timeOf(atMs), node, kind.padEnd(8), ...facts, message].filter(Boolean).join("  "))
}

const detailsOf = (failure: Failure) => {
  const { atMs, count, firstMs, kind, message, node, reference, service, stack, user } = failure
  const fields = {
    Time: timeOf(atMs),
    Kind: kind,
    Node: node,
    Service: service,
    User: user,
    Reference: reference,
    Repeats: count > 1 ? `${formatNumber(count)} times since ${timeOf(firstMs)}` : undefined
  }
  const head = Object.entries(fields).flatMap(([label, value]) =>
    value === undefined ? [] : `${`${label}:`.padEnd(11)}${oneLine(value)}`
  )
  const texts = stack?.startsWith(message) ? [stack] : [message, stack ?? []].flat()
  // Indented, so that a line of a user's text cannot pass for one of the command's own.
  return `${head.join("\n")}\n\n${texts.join("\n").replaceAll(/^/gm, "  ")}\n`
}

const show = (failures: ReadonlyArray<Failure>, render: (failure: Failure) => string) =>
  Effect.forEach(failures, (failure) => report(failure, render(failure)), { discard: true })

const sentencesOf = (missing: GatheredFailures["missing"]) =>
  missing.map(({ node, reason }) => `${node} ${reason}`)

const whyGone = (search: string, { answered, missing }: GatheredFailures) => {
  const latest = answered.reduce((a, b) => (a.startedMs > b.startedMs ? a : b))
  return [
    `no node has a failure that matches "${search}". A node keeps only its recent failures, and loses them on restart (latest start: ${latest.node} at ${timeOf(latest.startedMs)}). A gateway without a node in its process keeps none. The output of the process that failed still has the reference`,
    ...sentencesOf(missing)
  ].join("; ")
}

/** Says once that a node is missing, and once that it is back. */
const follow = Effect.fnUntraced(function* (query: FailureQuery, first: GatheredFailures) {
  for (let last = first; ;) {
    yield* Effect.sleep(pollEvery)
    const next = yield* gather({ ...query, after: last.cursors })
    const wasMissing = new Set(last.missing.map(({ node }) => node))
    const gone = next.missing.filter(({ node }) => !wasMissing.has(node))
    const back = next.answered.filter(({ node }) => wasMissing.has(node))
    yield* Effect.forEach(sentencesOf(gone), note)
    yield* Effect.forEach(back, ({ node }) => note(`${node} answers again`))
    yield* show(next.failures, lineOf)
    last = next
  }
})

/** Queues and workflows are known here only by their failures, so an unknown name is no error. */
const noteSimilarService = Effect.fnUntraced(function* (
  service: string,
  offered: ReadonlyArray<string>
) {
  const { failures } = yield* gather({})
  const known = [...new Set([...offered, ...failures.flatMap((failure) => failure.service ?? [])])]
  const similar = known.includes(service) ? undefined : similarName(service, known)
  if (similar !== undefined)
    yield* note(`no failure names "${service}"; did you mean "${oneLine(similar)}"?`)
})

const config = {
  words: argument(
    "REFERENCE",
    "The error reference of a 500 response, the whole error message, or any text to search for"
  ).pipe(Argument.atLeast(0)),
  follow: booleanFlag("follow", "Keeps running, and prints each new failure"),
  service: textFlag("service", "NAME", "Only failures of this service, queue or workflow"),
  user: textFlag("user", "ID", "Only failures of this user"),
  kind: textFlag("kind", "KIND", `Only failures of this kind: ${failureKinds.join(", ")}`),
  node: textFlag("node", "NODE", "Only failures on the node with this name or address"),
  limit: countFlag(
    "limit",
    "Only the newest N failures. Default: all, or the newest 20 with --follow"
  )
}

export const logs = Command.make(
  "logs",
  config,
  Effect.fnUntraced(function* ({ follow: isFollowing, limit, words, ...filter }) {
    const { kind, node, service } = filter
    if (kind !== undefined && !failureKinds.some((known) => known === kind))
      return yield* notFound("kind", kind, failureKinds)
    const known = (yield* discoverViews).map(({ info }) => info)
    if (node !== undefined && !known.some((info) => info.node === node || info.address === node))
      return yield* notFound(
        "node",
        node,
        known.map((info) => info.node)
      )
    const search = words.join(" ").trim() || undefined
    const query = { ...filter, search }
    const found = yield* gather({ ...query, limit: limit ?? (isFollowing ? 20 : undefined) })
    const { answered, failures, missing } = found
    if (missing.some(({ cause }) => cause === "refused") && answered.length === 0)
      return yield* failCommand(
        "failures are for the holder of the cloud key; DISTRI_KEY must name it, and not a client key"
      )
    if (answered.length === 0 && !isFollowing)
      return yield* failCommand(sentencesOf(missing).join("; "))
    if (service !== undefined && failures.length === 0)
      yield* noteSimilarService(
        service,
        known.flatMap((info) => info.services.map(({ name }) => name))
      )
    if (search !== undefined && failures.length === 0 && !isFollowing)
      return yield* failCommand(whyGone(search, found))
    yield* show(failures, search && failures.length <= detailedMax ? detailsOf : lineOf)
    yield* Effect.forEach(sentencesOf(missing), note)
    if (isFollowing) return yield* follow(query, found)
    const isFiltered = Object.values(filter).some((value) => value !== undefined)
    if (failures.length === 0) yield* note(`there are no ${isFiltered ? "such " : ""}failures`)
  })
).pipe(
  describe(
    "Shows recent defects, rejected calls and warnings from all nodes. Given the error reference of a 500 response, shows its cause and stack trace. Requires the cloud key, if the cloud has one",
    "distri logs",
    "distri logs 3f9a1c07",
    "distri logs --follow --kind defect",
    "distri logs --user 17 --json"
  ),
  withClient
)
