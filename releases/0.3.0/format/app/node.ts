/** Puts the application together: a node that runs all of it, and has a gateway. */
import { Client, CloudNode, type CloudNodeOptions } from "distri"
import { App } from "distri/app"
import { DistriNode, FolderStorage } from "distri/node"
import { Effect, Layer } from "effect"
import * as path from "node:path"
import { makeAuth, type SendMail } from "./accounts.ts"
import * as Files from "./files.ts"
import * as Jobs from "./jobs.ts"
import * as Prices from "./prices.ts"
import * as Projects from "./projects.ts"
import { BookHotel, bookHotel, makeWorkflows } from "./runs.ts"
import { centuries } from "./time.ts"
import * as Traces from "./traces.ts"

const cluster = "record"

export interface Settings {
  /** The unpacked archive. Its folder `storage` has the files. */
  readonly folder: string
  /** Whether some work gets stuck, so that it is under way at the kill. */
  readonly isMaking: boolean
  /** Whether the cloud migrates documents by itself. */
  readonly migrates: boolean
  readonly mail: SendMail
}

/** `place` has the node's name and address, and says where it keeps the database. */
export const node = (
  place: CloudNodeOptions<unknown>,
  { folder, isMaking, migrates, mail }: Settings
) => {
  const app = App.make({
    name: cluster,
    api: [Files, Jobs, Prices, Projects, Traces],
    internal: [BookHotel],
    collections: [Files, Prices, Projects, Traces],
    handlers: [Files, Jobs, Prices, Projects, Traces, bookHotel],
    workers: [Jobs.makeWorker(isMaking), makeWorkflows(isMaking)],
    accounts: makeAuth(mail),
    node: { migrateAfter: migrates && "1 second" },
    work: { keepFinished: centuries }
  })
  const storage = FolderStorage.layer(path.join(folder, "storage"))
  return app
    .gateway({ listen: "127.0.0.1:0", stopDelay: 0 })
    .pipe(
      Layer.provideMerge(app.node({ ...place, storage })),
      Layer.provide(DistriNode.layer),
      Layer.fresh
    )
}

/** What a program has that runs on a node, inside `asOperator`. */
export type OnNode = Layer.Success<ReturnType<typeof node>> | Client

export const asOperator = <A, E, R>(program: Effect.Effect<A, E, R>) =>
  CloudNode.use(({ address }) => {
    const client = Client.layer({ seeds: [address], cluster, operator: true })
    return Effect.provide(program, client.pipe(Layer.provide(DistriNode.layer), Layer.fresh))
  })
