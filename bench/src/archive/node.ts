/** A node that serves the mutation of `transfers`, with backups in `STORAGE`. It takes the flags of `log/node.ts`. */
import { FolderStorage } from "@distri/node"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { runNode } from "../log/runNode.ts"
import { Transfer, transfer } from "../transfers/app.ts"

const { CONTINUOUS, STORAGE } = process.env

runNode(RpcGroup.make(Transfer), transfer, {
  storage: FolderStorage.layer(STORAGE!),
  backup: { cron: "0 3 29 2 *", zone: "UTC", continuous: CONTINUOUS === "true" }
})
