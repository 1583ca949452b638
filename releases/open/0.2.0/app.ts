/** Puts the application together: a node that runs all of it, and has a gateway. */
import { CloudNode } from "distri"
import { ClusterDistri } from "distri/cluster"
import { Gateway } from "distri/gateway"
import { FolderStorage } from "distri/node"
import { Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import type { Place } from "../shared/cloud.ts"
import * as Files from "../shared/files.ts"
import { ReadTrace, readTrace, Traces } from "../shared/traces.ts"
import { auth, WhoAmI, whoAmI } from "./accounts.ts"
import { Announce, jobHandlers, Send, workers } from "./jobs.ts"
import { Buy, BuySecretly, outcomeHandlers, Unlock } from "./outcomes.ts"
import { workflows } from "./runs.ts"
import { Contacts, ListContacts, Search, searchHandlers, Tickets } from "./search.ts"

const cluster = "record"

const routes = [WhoAmI, Files.SendFile, Files.Attach, Files.Download] as const

const Api = RpcGroup.make(
  ...routes,
  Search,
  ListContacts,
  Buy,
  BuySecretly,
  Unlock,
  Send,
  Announce,
  ReadTrace
)

const handlers = Layer.mergeAll(
  auth.layer,
  whoAmI,
  Files.sendFile,
  Files.attach,
  Files.download,
  searchHandlers,
  outcomeHandlers,
  jobHandlers,
  readTrace
)

/** `storage` is the folder of the files and backups. */
export const desk = (storage: string, key?: string) => ({
  cluster,
  key,
  node: (place: Place) => {
    const cloudNode = CloudNode.layer(Api, {
      ...place,
      cluster,
      collections: [Tickets, Contacts, Files.Attachments, Traces],
      storage: FolderStorage.layer(storage),
      backup: { cron: "* * * * *", zone: "UTC", keep: 2 }
    })
    const gateway = Gateway.layer({
      listen: "127.0.0.1:0",
      services: routes,
      accounts: auth,
      stopDelay: 0
    })
    // Without `keepFinished`, finished runs and jobs stay for good.
    return Layer.mergeAll(gateway, workers, workflows).pipe(
      Layer.provideMerge(ClusterDistri.layer()),
      Layer.provideMerge(cloudNode),
      Layer.provide(handlers)
    )
  }
})
