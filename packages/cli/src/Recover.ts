/**
 * `distri recover`: after a majority of the voters is lost for good, saves the newest remaining copy of the
 * database as a backup. It changes no copy, so it is safe to run even if the majority comes back.
 */
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Arr from "effect/Array"
import { Address, Backup, Client, type Stats, StatsService, TakeBackup } from "@distri/core"
import { DistriNode, NodeDisk } from "@distri/node"
import * as ClientConnection from "@distri/rpc/wire/ClientConnection"
import { save } from "./Backups.ts"
import { summarize } from "./restore/backupFile.ts"
import { clientLayer, discoverStats, hasReplied, seeds } from "./terminal/Connection.ts"
import { argument, force, repeatableFlag, textFlag } from "./terminal/Flags.ts"
import { describe, formatNumber, notFound, report, table } from "./terminal/Output.ts"
import { failCommand } from "./terminal/Program.ts"

export const recover = Command.make(
  "recover",
  {
    file: argument("FILE", "The backup file to write"),
    folders: repeatableFlag(
      "from",
      "DIR",
      "The data folder of a stopped node, instead of the running nodes"
    ),
    node: textFlag(
      "node",
      "NODE",
      "If the running nodes belong to different clouds, a node of the cloud to recover"
    ),
    force
  },
  Effect.fnUntraced(function* ({ file, folders, force, node }) {
    if (file === "-") return yield* failCommand("name a file for the backup")
    if (folders.length > 0 && node !== undefined)
      return yield* failCommand("--node chooses among running nodes; leave it out, or --from")
    const { backup, caveats, copies } =
      folders.length > 0
        ? yield* saveFromFolders(folders, file, force)
        : yield* saveFromNodes(file, force, node)
    // `copies` is sorted, the newest first.
    const newest = copies[0]!
    const { json, text } = summarize(file, backup)
    const warnings = [
      `Writes after version ${formatNumber(backup.version)} (${json.lastEntry}) may be missing, even if they were acknowledged.`,
      ...caveats
    ]
    const lines = [
      table<Copy>(copies, {
        COPY: ({ source }) => source,
        TERM: ({ term }) => term,
        VERSION: ({ version }) => version
      }),
      "",
      `saved the copy of ${newest.source}: ${text}`,
      ...warnings,
      "",
      `Next, stop all old nodes. Start every new node empty, with DISTRI_RESTORE=${file}`
    ]
    yield* report({ ...json, copies, warnings }, lines.join("\n"))
  })
).pipe(
  describe(
    "Saves the newest surviving replica after a majority of voters is permanently lost. Reports which writes may be missing, and changes nothing. You then start a new cloud from the file. Do not stop nodes that keep their data in memory before this has run",
    "distri recover rescued.backup",
    "distri recover rescued.backup --from /var/lib/shop --from /mnt/node-b"
  )
)

/** One copy of the database. `source` is a node or a data folder. */
interface Copy {
  readonly source: string
  readonly term: number
  readonly version: number
}

/**
 * Saves the copy of the running node with the highest version. Nodes apply only committed entries, so that
 * copy has everything that the others have.
 */
const saveFromNodes = Effect.fnUntraced(function* (
  file: string,
  force: boolean,
  chosen: string | undefined
) {
  const { caveat: leftOut, replies } = yield* findSurvivors(chosen)
  const [newest] = replies
  // Version 1 is a cloud's initial, empty snapshot.
  if (newest === undefined || newest.version <= 1)
    return yield* failCommand(
      "no running node has data; name a data folder with --from, or restore a backup"
    )
  const address = Address.Address.make(newest.address)
  const backup = yield* save(
    (yield* Client).stream(TakeBackup, { local: true }, { node: address }),
    file,
    force
  )
  const absentVoters = newest.voters.filter((voter) => !replies.some(({ node }) => node === voter))
  // `survives` is the number of further voters that may fail. It is negative without a majority.
  const leaderWithMajority = replies.find(
    ({ role, survives }) => role === "leader" && survives >= 0
  )
  const caveats = [
    leftOut,
    absentVoters.length > 0 &&
      `These voters did not reply, and may be ahead: ${absentVoters.join(", ")}.`,
    newest.durability === "disk" &&
      "A data folder can hold more than its node has applied: stop the node, and use --from.",
    leaderWithMajority !== undefined &&
      `${leaderWithMajority.node} still leads a majority: check with "distri nodes" whether you need to recover.`
  ].filter((caveat) => caveat !== false)
  return {
    backup,
    caveats,
    copies: replies.map(({ node, term, version }): Copy => ({ source: node, term, version }))
  }
}, Effect.provide(clientLayer))

/** Saves the folder with the most up-to-date log, as in Raft: by the last entry's term, then its index. */
const saveFromFolders = Effect.fnUntraced(
  function* (folders: ReadonlyArray<string>, file: string, force: boolean) {
    const opened = yield* Effect.forEach(folders, (source) =>
      Effect.map(Backup.openFolder(source), (folder) => ({ ...folder, source }))
    )
    const sorted = opened.toSorted((a, b) => b.term - a.term || b.version - a.version)
    const newest = sorted[0]!
    const foreignFolder = sorted.find(({ log: logId }) => logId !== newest.log)
    if (foreignFolder !== undefined)
      return yield* failCommand(
        `${newest.source} and ${foreignFolder.source} belong to different clouds; leave one out`
      )
    const backup = yield* save(
      Stream.unwrap(Effect.map(newest.backup, ({ bytes }) => bytes)),
      file,
      force
    )
    const commitIndex = Math.max(...sorted.map((folder) => folder.committed))
    const caveats =
      commitIndex < newest.version
        ? [
            `Writes after version ${formatNumber(commitIndex)} are included, though their callers may not have received a reply.`
          ]
        : []
    return {
      backup,
      caveats,
      copies: sorted.map(({ source, term, version }): Copy => ({ source, term, version }))
    }
  },
  Effect.scoped,
  Effect.provide(NodeDisk.layer)
)

interface Survivor {
  readonly stats: Stats.Stats
  /** The id of its log. Empty if the node has joined none, or has stopped following it. */
  readonly log: string
}

/**
 * Finds the running nodes whose copies `distri recover` may compare. Two clouds can have one name, as when
 * nodes that lost their data have started another, and their versions say nothing about each other (BK17).
 *
 * Returns the stats of one cloud's nodes, the highest version first, and what to say about the others.
 * `chosen` is the name or address of a node of that cloud.
 */
const findSurvivors = Effect.fnUntraced(function* (chosen: string | undefined) {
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
