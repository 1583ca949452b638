/** Opens the data folder and PostgreSQL tables of 0.5.0, and finishes their jobs within the limits. */
import { App } from "distri/app"
import { Effect } from "effect"
import { type Checks, expectedOf, nothingIsQuarantined, setDate } from "../shared/archive.ts"
import { unpack } from "../shared/archive.ts"
import { alone, onCloud, type Place } from "../shared/cloud.ts"
import { restoreDump } from "../shared/postgres.ts"
import { ReadTrace, readTrace, Traces } from "../shared/traces.ts"
import { abandoned } from "./abandoned.ts"
import * as Queues from "./queues.ts"
import * as Search from "./search.ts"

const release = "0.5.0"

interface Stored extends Search.Stored {
  /** Shortly before the kill. */
  readonly timeMs: number
  /** The first steps of the running jobs, with their idempotency keys. */
  readonly begun: ReadonlyArray<string>
}

const expected = expectedOf<Record<"folder" | "postgres", Stored>>(release)

const app = App.make({
  name: "record",
  api: [Queues.Offer, Queues.Resume, Search.Nearest, ReadTrace],
  collections: [Search.Notes, Search.Articles, Traces],
  handlers: [Queues.handlers, Search.nearest, readTrace],
  workers: Queues.workers,
  work: { keepFinished: "365 days" }
})

const cloud = { cluster: "record", node: (place: Place) => app.node(place) }

const firstStart = (stored: Stored) =>
  Effect.all([
    Search.searchesVectors(stored),
    Queues.finishesRenders(stored.begun),
    Queues.keepsPauses,
    Queues.resumes
  ])

const secondStart = (stored: Stored) =>
  Effect.all([
    Search.hasNewVectors(stored),
    Queues.finishesRenders(stored.begun),
    Queues.finishesResumedJobs
  ])

const folder = Effect.gen(function* () {
  const stored = expected.folder
  const file = yield* unpack(release, "folder")
  const places = alone({ data: file("data"), log: { segmentBytes: 256 * 1024 } })
  // The stored rates and the hold last for a day.
  yield* setDate(stored.timeMs, "1 hour")
  yield* onCloud(
    cloud,
    places,
    Effect.all([Search.searchesText, firstStart(stored), Queues.keepsRates])
  )
  yield* setDate(stored.timeMs, "2 days")
  yield* onCloud(
    cloud,
    places,
    Effect.all([Search.searchesText, secondStart(stored), Queues.finishesTimedJobs])
  )
  nothingIsQuarantined(file)
})

const postgres = Effect.gen(function* () {
  const { places } = yield* restoreDump((yield* unpack(release, "postgres"))("dump.sql"), "record")
  yield* onCloud(cloud, places(), firstStart(expected.postgres))
  yield* onCloud(cloud, places(), secondStart(expected.postgres))
})

export const checks: Checks<typeof release> = { folder, postgres, abandoned }
