/** The snippet of docs/operating/storage.md. */
import { CloudNode } from "distri"
import { DistriNode } from "distri/node"
import * as S3 from "distri/s3"
import { RpcGroup } from "effect/rpc"

const Api = RpcGroup.make()

export const node = CloudNode.layer(Api, {
  ...(await DistriNode.settings()),
  storage: S3.layer({ bucket: "shop", prefix: "production" }),
  backup: { cron: "0 3 * * *", zone: "UTC", keep: 7 }
})
