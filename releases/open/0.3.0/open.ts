/** Opens the data folders and PostgreSQL tables of 0.3.0, and finishes the work in them. */
import { App } from "distri/app"
import { FolderStorage } from "distri/node"
import { Effect, Layer } from "effect"
import { hash } from "node:crypto"
import { type Checks, expectedOf, nothingIsQuarantined, unpack } from "../shared/archive.ts"
import { inFolders, onCloud, type Place, type Places } from "../shared/cloud.ts"
import * as Files from "../shared/files.ts"
import { restoreDump } from "../shared/postgres.ts"
import * as Traces from "../shared/traces.ts"
import * as Accounts from "./accounts.ts"
import * as Jobs from "./jobs.ts"
import * as Prices from "./prices.ts"
import * as Projects from "./projects.ts"
import * as Runs from "./runs.ts"

const release = "0.3.0"

// A public test value. Waiting email and one-time codes are encrypted with it.
process.env["DISTRI_SECRET"] = "A public secret, only for the record of 0.3.0"

interface Stored {
  readonly accounts: Accounts.Stored
  readonly file: { readonly id: string; readonly text: string }
  readonly runs: Runs.Stored
}

const expected = expectedOf<Record<"three" | "postgres", Stored>>(release)

const cluster = "record"

const desk = (storage: string, mailbox: Accounts.Mailbox, migrateAfter: "1 second" | false) => ({
  cluster,
  node: (place: Place) => {
    const app = App.make({
      name: cluster,
      api: [Files, Prices.PricesFrom, Projects.ReadProjects, Traces.ReadTrace],
      internal: [Runs.BookHotel],
      collections: [Files, Prices.Prices, Projects, Traces.Traces],
      handlers: [Files, Prices.pricesFrom, Projects.readProjects, Traces.readTrace, Runs.bookHotel],
      workers: [Jobs.worker, Runs.workflows],
      accounts: Accounts.makeAuth(mailbox),
      node: { migrateAfter },
      work: { keepFinished: "73000 days" }
    })
    return Layer.provideMerge(
      app.gateway({ listen: "127.0.0.1:0", stopDelay: 0 }),
      app.node({ ...place, storage: FolderStorage.layer(storage) })
    )
  }
})

const startTwice = Effect.fnUntraced(function* (storage: string, places: Places, stored: Stored) {
  const mailbox: Accounts.Mailbox = []
  const checkWork = Effect.gen(function* () {
    yield* Projects.check
    yield* Prices.check
    yield* Projects.checkFinished
    yield* Runs.checkFinished(stored.runs)
    yield* Jobs.checkFinished
    yield* Accounts.checkFinished(stored.accounts, mailbox)
  })

  // Migrations are off, so queries meet both forms of a price. All other work finishes.
  const firstStart = Effect.andThen(checkWork, Accounts.goOn(stored.accounts))
  yield* onCloud(desk(storage, mailbox, false), places, firstStart)

  // The migration finishes, and no other work is repeated.
  const secondStart = Effect.gen(function* () {
    yield* Prices.checkFinished
    yield* checkWork
    const login = yield* Accounts.logIn
    const { id, text } = stored.file
    yield* Files.checkFile({ id, type: /^text\/plain/, sha256: hash("sha256", text) }, login)
    yield* Files.addFile("new.png", login)
  })
  yield* onCloud(desk(storage, mailbox, "1 second"), places, secondStart)
})

const three = Effect.gen(function* () {
  const file = yield* unpack(release, "three")
  const places = inFolders(file(), { segmentBytes: 2 * 1024 * 1024 })
  yield* startTwice(file("storage"), places, expected.three)
  nothingIsQuarantined(file)
})

const postgres = Effect.gen(function* () {
  const file = yield* unpack(release, "postgres")
  const { places } = yield* restoreDump(file("dump.sql"), "desk")
  yield* startTwice(file("storage"), places(), expected.postgres)
})

export const checks: Checks<typeof release> = { three, postgres }
