/**
 * Finds the running nodes whose copies `distri recover` may compare. Two clouds can have one name, as when
 * nodes that lost their data have started another, and their versions say nothing about each other (BK17).
 */
import { Address, Client, type Stats, StatsService } from "@distri/core"
import * as ClientConnection from "@distri/rpc/wire/ClientConnection"
import { DistriNode } from "@distri/node"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { discoverStats, hasReplied, seeds } from "./terminal/Connection.ts"
import { notFound, table } from "./terminal/Output.ts"
import { failCommand } from "./terminal/Program.ts"

interface Survivor {
  readonly stats: Stats.Stats
  /** The id of its log. Empty if the node has joined none, or has stopped following it. */
  readonly log: string
}

/**
 * Returns the stats of one cloud's nodes, the highest version first, and what to say about the others.
 * `chosen` is the name or address of a node of that cloud.
 */
export const findSurvivors = Effect.fnUntraced(function* (chosen: string | undefined) {
  const all = yield* Effect.forEach(yield* statsOfAll, withLog, { concurrency: "unbounded" })
  // Version 1 is a cloud's initial, empty snapshot.
  const withData = all.filter(({ stats }) => stats.version > 1)
  const withDocuments = withData.filter(({ stats }) => documentsOf(stats) > 0)
  const candidates =
    chosen !== undefined
      ? all.filter(({ stats }) => stats.node === chosen || stats.address === chosen)
      : withDocuments.length > 0
        ? withDocuments
        : withData
  if (chosen !== undefined && candidates.length === 0)
    return yield* notFound(
      "node",
      chosen,
      all.map(({ stats }) => stats.node)
    )
  const [cloud, another] = new Set(candidates.map(cloudOf))
  if (another !== undefined)
    return yield* failCommand(
      `these nodes belong to different clouds; name one of the cloud to save with --node\n\n${describeAll(withData)}`
    )
  const [own, others] = [true, false].map((isOwn) =>
    all.filter((each) => (cloudOf(each) === cloud) === isOwn).map(({ stats }) => stats)
  )
  const foreign = others!.filter(({ version }) => version > 1).map(({ address }) => address)
  return {
    replies: own!.toSorted((a, b) => b.version - a.version),
    caveat: foreign.length > 0 && `Left out, as they follow another log: ${foreign.join(", ")}.`
  }
})

/** Nodes that do not name their log are alike only if they have the same voters. */
const cloudOf = ({ log, stats }: Survivor) => log || stats.voters.toSorted().join()

const documentsOf = ({ collections }: Stats.Stats) =>
  collections.reduce((sum, { documents }) => sum + documents, 0)

const describeAll = (survivors: ReadonlyArray<Survivor>) =>
  table(survivors, {
    NODE: ({ stats }) => stats.node,
    ADDRESS: ({ stats }) => stats.address,
    LOG: ({ log }) => log || "unknown",
    DOCUMENTS: ({ stats }) => documentsOf(stats),
    COLLECTIONS: ({ stats }) => stats.collections.map(({ name }) => name).join(", ")
  })

/** A client keeps one node of each name, which two clouds may share. So the seeds are also asked directly. */
const statsOfAll = Effect.gen(function* () {
  const discovered = yield* Effect.catchTag(discoverStats, "Unusable", ({ issue }) =>
    failCommand(`${issue}\nto read the folder of a stopped node, use --from DIR`)
  )
  const { call } = yield* Client
  const asked = new Set(discovered.map(({ address }) => address))
  const more = yield* Effect.forEach(
    (yield* seeds).filter((seed) => !asked.has(seed)),
    (seed) =>
      Effect.option(
        call(StatsService, undefined, { node: Address.Address.make(seed), timeout: "5 seconds" })
      ),
    { concurrency: "unbounded" }
  )
  return Arr.dedupeWith(
    [...discovered.filter(hasReplied), ...Arr.getSomes(more)],
    (a, b) => a.address === b.address
  )
})

/** `Stats` has no log id, but the load that a node reports has. */
const withLog = (stats: Stats.Stats): Effect.Effect<Survivor> =>
  ClientConnection.open(Address.Address.make(stats.address), {}, () => Effect.void).pipe(
    Effect.flatMap((connection) => connection.probe("")),
    Effect.timeout("5 seconds"),
    Effect.match({
      onSuccess: ({ log }) => ({ stats, log }),
      onFailure: () => ({ stats, log: "" })
    }),
    Effect.scoped,
    Effect.provide(DistriNode.layer)
  )
