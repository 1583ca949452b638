/** `distri migrate`: rewrites the documents that need an upgrade, with the schemas that the nodes have. */
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Client } from "@distri/core"
import {
  ListMigrations,
  Migrate,
  type MigrationStatus
} from "@distri/features/upgrades/DataServices"
import { offers } from "@distri/rpc/wire/UpdateInfo"
import { atNode, discoverViews, withClient } from "./terminal/Connection.ts"
import { booleanFlag, optionalArgument } from "./terminal/Flags.ts"
import { explainErrors, noteHints } from "./operator/Operator.ts"
import {
  describe,
  formatDuration,
  formatNumber,
  note,
  notFound,
  plural,
  reportAll
} from "./terminal/Output.ts"
import { failCommand } from "./terminal/Program.ts"
import * as Progress from "./terminal/Progress.ts"

/**
 * The leader if it has the service, since only that knows when it will migrate. A node that is not reported as ready is
 * the last choice: it may have just started, and otherwise the call fails.
 */
const findNode = Effect.map(discoverViews, (views) => {
  const offering = views.filter(({ info }) => offers(info, ListMigrations))
  const up = offering.filter(({ status }) => status === "up")
  const ready = up.filter(({ info }) => info.state === "ready")
  const leader = ready.find(({ info }) => info.role === "leader")
  return (leader ?? ready[0] ?? up[0] ?? offering[0])?.info.node
})

const showStatus = Effect.fnUntraced(function* (all: ReadonlyArray<MigrationStatus>) {
  yield* reportAll(all, {
    COLLECTION: ({ collection }) => collection,
    DOCUMENTS: ({ documents }) => documents,
    OUTDATED: ({ outdated }) => outdated ?? "still counting",
    UNFIT: ({ unfit }) => unfit ?? "-",
    AUTOMATIC: ({ dueInMs }) => (dueInMs === undefined ? "-" : `in ${formatDuration(dueInMs)}`)
  })
  if (all.some(({ outdated, unfit }) => outdated !== 0 || unfit !== 0))
    yield* noteHints([
      "To migrate now, and to see which documents fail: distri migrate. Migrating may prevent a rollback"
    ])
})

const migrateOne = Effect.fnUntraced(function* (node: string, collection: string, force: boolean) {
  const show = yield* Progress.line
  const failed: Array<{ readonly id: string; readonly issue: string }> = []
  let totals = { scanned: 0, rewritten: 0, undecodable: 0 }
  const progress = (yield* Client).stream(Migrate, { collection, force }, yield* atNode(node))
  yield* Stream.runForEach(progress, ({ failed: fresh, total, ...sums }) => {
    totals = sums
    failed.push(...fresh)
    show(`${collection}: ${formatNumber(sums.scanned)} of ${formatNumber(total)} read`)
    return Effect.void
  })
  const { rewritten, scanned, undecodable } = totals
  return { collection, scanned, rewritten, failures: Math.max(undecodable, failed.length), failed }
}, Effect.scoped)

export const migrate = Command.make(
  "migrate",
  {
    only: optionalArgument(
      "COLLECTION",
      "The collections to migrate. Default: all collections with an upgrade or a default value"
    ),
    dryRun: booleanFlag(
      "dry-run",
      "Only counts the documents, and shows when the nodes will migrate them automatically"
    ),
    force: booleanFlag(
      "force",
      "Migrates even if a node has a different schema or does not respond"
    )
  },
  Effect.fnUntraced(
    function* ({ dryRun, force, only }) {
      const node = yield* findNode
      const options = { ...(yield* atNode(node)), timeout: "30 seconds" } as const
      const all = node
        ? yield* (yield* Client).call(ListMigrations, { count: dryRun }, options)
        : []
      if (node === undefined || all.length === 0)
        return yield* note("no collection that the nodes list has an upgrade or a default")
      const names = all.map(({ collection }) => collection)
      if (only !== undefined && !names.includes(only))
        return yield* notFound("collection with an upgrade", only, names)
      const selected = all.filter(({ collection }) => (only ?? collection) === collection)
      if (dryRun) return yield* showStatus(selected)
      const results = yield* Effect.forEach(selected, (each) =>
        migrateOne(node, each.collection, force)
      )
      yield* reportAll(results, {
        COLLECTION: ({ collection }) => collection,
        READ: ({ scanned }) => scanned,
        REWRITTEN: ({ rewritten }) => rewritten,
        FAILED: ({ failures }) => failures
      })
      yield* noteHints(
        results.flatMap(({ collection, failed }) =>
          failed.map(({ id, issue }) =>
            issue.startsWith(`"${id}"`) ? issue : `"${id}" of "${collection}": ${issue}`
          )
        )
      )
      const failures = results.reduce((sum, each) => sum + each.failures, 0)
      if (failures > 0)
        yield* failCommand(
          `not migrated: ${plural(failures, "document")}; correct the upgrade, or change them with distri db update, and repeat the command`
        )
    },
    Effect.catchTag("StreamBroken", () =>
      failCommand(
        "the connection to the node was lost; migrated documents are saved, so repeat the command to continue"
      )
    ),
    (command) => explainErrors(command)
  )
).pipe(
  describe(
    "Rewrites the documents that need an upgrade or a default, while writes continue. The previous release may be unable to read them afterwards. Requires the cloud key, if the cloud has one",
    "distri migrate --dry-run",
    "distri migrate bookings"
  ),
  withClient
)
