/**
 * Decides when a cloud leaves Effect's engine for the journal (WF40).
 *
 * The _switch_ is the log's language 4. It is enabled only once every node has it, and it stops an earlier release.
 * Until then all runs are Effect's, and the cloud can roll back. A node that has applied the switch starts no step on
 * Effect's engine (`legacy/route.ts`). Each old run so comes to rest, and is then imported (`legacy/importRuns.ts`).
 */
import { Database } from "@distri/core/database/node/Database"
import { restartsOften } from "@distri/core/RestartsOften"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { Leases } from "../storage/collections.ts"

const journalLanguage = 4
const askEvery = "2 seconds"
const guide = "see docs/operating/upgrading.md"

export type Switch = Effect.Success<typeof makeSwitch>

/** Repeats a task of Effect's engine in the background, also after a failure. */
export const repeatUntil = (
  { made }: Switch,
  everyMs: number,
  task: Effect.Effect<unknown, unknown>
) =>
  Effect.ignore(task).pipe(
    Effect.delay(everyMs),
    Effect.forever,
    Effect.raceFirst(made),
    Effect.forkScoped
  )

export const makeSwitch = Effect.gen(function* () {
  const database = yield* Database
  const host = database.host!
  const isMade = () => host.current().language >= journalLanguage
  const made = Latch.makeUnsafe(isMade())
  const handover = { isMade, made: made.await }
  if (isMade()) return handover

  host.onState(({ language }) => {
    if (language >= journalLanguage) made.openUnsafe()
  })
  const hasDocuments = (yield* database.collections).some(
    ({ documents, name }) => documents > 0 && name !== Leases.collection
  )
  /** A new cloud has no way back to lose, so its nodes log nothing. Nor does a project that gets its first job. */
  let isUpgrade = hasDocuments && !restartsOften()
  let hasReported = false
  const ask = Effect.gen(function* () {
    const outdated = yield* Effect.as(host.enableLanguageFloor, [] as Array<string>)
    if (outdated.length === 0 || hasReported) return
    isUpgrade = true
    hasReported = true
    yield* Effect.logInfo(
      `workflows stay on the engine of 0.1.0, because ${outdated.join(", ")}. As soon as every node has language 4, it is enabled, which ends the way back to 0.1.0; \`language: 3\` on a voter keeps it open; ${guide}`
    )
  }).pipe(Effect.ignore)
  const report = Effect.suspend(() =>
    isUpgrade
      ? Effect.logInfo(
          `language 4 is enabled: workflows run on the journal, and the cloud can no longer go back to 0.1.0; ${guide}`
        )
      : Effect.void
  )

  yield* ask
  yield* Effect.forever(Effect.delay(ask, askEvery)).pipe(
    Effect.raceFirst(made.await),
    Effect.andThen(report),
    Effect.forkScoped
  )
  return handover
})
