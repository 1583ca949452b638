// @module-tag long
// @module-tag e2e
import { CloudNode } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { execFile } from "node:child_process"
import { promisify } from "node:util"
import { connect } from "../src/node.ts"
import { Api, Counters, makeHandlers, Me, Mine } from "./support.ts"

const script = `
import { connect } from "@distri/promises"
{
  await using cloud = await connect()
  await cloud.transaction((tx) =>
    tx.execute({ _tag: "AddDocument", collection: "counters", document: { _id: "ada", count: 7 } })
  )
  await cloud.documents.watch({ collection: "counters" })[Symbol.asyncIterator]().next()
}
setTimeout(() => process.exit(3), 5000).unref()
`

const listen = "127.0.0.1:0"
const Servers = Gateway.layer({
  listen,
  services: Api,
  collections: [Counters],
  stopDelay: 0,
  authenticate: ({ token }) => Effect.succeed(token ? { id: token } : undefined),
  authorize: () => true
}).pipe(
  Layer.provideMerge(
    CloudNode.layer(Api, { listen, collections: [Counters], database: () => true })
  ),
  Layer.provide([makeHandlers().layer, DistriNode.layer])
)

it.live("[PR3] a script finds the nodes in its environment, and exits; a gateway works too", () =>
  Effect.gen(function* () {
    const [{ address }, { url }] = [yield* CloudNode, yield* Gateway]
    yield* Effect.promise(async () => {
      await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script], {
        cwd: import.meta.dirname,
        env: { ...process.env, DISTRI_NODES: address }
      })
      await using cloud = await connect({ url, token: async () => "ada" })
      assert.strictEqual(await cloud.call(Mine), 7)
      assert.strictEqual(await cloud.collection(Counters).count(), 1)
      assert.throws(() => cloud.as(Me, { id: "bob" }), "takes the user from the login")
    })
  }).pipe(Effect.provide(Servers))
)
