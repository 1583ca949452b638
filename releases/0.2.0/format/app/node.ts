/** Puts the application together: a node that runs all of it, and has a gateway. */
import { Client, CloudNode, type CloudNodeOptions } from "distri"
import { ClusterDistri } from "distri/cluster"
import { Gateway } from "distri/gateway"
import { DistriNode, FolderStorage } from "distri/node"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import * as path from "node:path"
import { auth, WhoAmI, whoAmI } from "./accounts.ts"
import { Attach, Attachments, Download, fileHandlers, SendFile } from "./files.ts"
import { Announce, jobHandlers, Send, workers } from "./jobs.ts"
import { Buy, BuySecretly, outcomeHandlers, Unlock } from "./outcomes.ts"
import { StartTrip, startTrip, workflows } from "./runs.ts"
import { Contacts, Escalate, Import, ListContacts, Search } from "./search.ts"
import { searchHandlers, Tickets } from "./search.ts"
import { ReadTrace, readTrace, Traces } from "./traces.ts"

const cluster = "record"

const routes = [WhoAmI, SendFile, Attach, Download] as const

const Api = RpcGroup.make(
  ...routes,
  Search,
  ListContacts,
  Escalate,
  Import,
  Buy,
  BuySecretly,
  Unlock,
  Send,
  Announce,
  StartTrip,
  ReadTrace
)

const handlers = Layer.mergeAll(
  auth.layer,
  whoAmI,
  fileHandlers,
  searchHandlers,
  outcomeHandlers,
  jobHandlers,
  startTrip,
  readTrace
)

export interface Settings {
  /** The unpacked archive. Its folder `storage` has the files and backups. */
  readonly folder: string
  /** The node's name, its address, and where it keeps the database. */
  readonly place: CloudNodeOptions<unknown>
  /** Whether some work gets stuck, so that it is under way at the kill. */
  readonly isMaking: boolean
}

export const node = ({ folder, place, isMaking }: Settings) => {
  const cloudNode = CloudNode.layer(Api, {
    ...place,
    cluster,
    collections: [Tickets, Contacts, Attachments, Traces],
    storage: FolderStorage.layer(path.join(folder, "storage")),
    backup: { cron: isMaking ? "*/15 * * * * *" : "* * * * *", zone: "UTC", keep: 2 }
  })
  const gateway = Gateway.layer({
    listen: "127.0.0.1:0",
    services: routes,
    accounts: auth,
    stopDelay: 0
  })
  // Without `keepFinished`, finished runs and jobs stay for good.
  return Layer.mergeAll(gateway, workers(isMaking), workflows(isMaking)).pipe(
    Layer.provideMerge(ClusterDistri.layer()),
    Layer.provideMerge(cloudNode),
    Layer.provide(handlers),
    Layer.provide(DistriNode.layer),
    Layer.fresh
  )
}

/** What a program has that runs on a node. */
export type OnNode = Layer.Success<ReturnType<typeof node>>

/** Replaces the node's own client by an operator's, which has the cloud key if there is one. */
export const asOperator = <A, E, R>(program: Effect.Effect<A, E, R>) =>
  CloudNode.use(({ address }) => {
    const client = Client.layer({ seeds: [address], cluster })
    return Effect.provide(program, client.pipe(Layer.provide(DistriNode.layer), Layer.fresh))
  })
