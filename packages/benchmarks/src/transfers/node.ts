/** A node that serves `app.ts`. It takes the flags of `log/node.ts`, and sends its gateway's URL to its parent. */
import { CloudNode, db } from "@distri/core"
import { Gateway } from "@distri/gateway"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { options, serveUntilStopped } from "../log/runNode.ts"
import { Accounts, Overdrawn, Transfer } from "./app.ts"

const transfer = Transfer.toLayer(function* ({ amount, from, to }) {
  const balance = (yield* db(Accounts).getOrFail(String(from))).balance - amount
  if (balance < 0) return yield* new Overdrawn()
  yield* db(Accounts).update(String(from), { set: { balance } })
  yield* db(Accounts).update(String(to), { inc: { balance: amount } })
  return { balance }
})

const layer = Gateway.layer({ listen: "127.0.0.1:0", services: [Transfer] }).pipe(
  Layer.provideMerge(CloudNode.layer(RpcGroup.make(Transfer), options)),
  Layer.provide([transfer, DistriNode.layer])
)

DistriNode.runMain(Gateway.use(({ url }) => serveUntilStopped(url)).pipe(Effect.provide(layer)))
