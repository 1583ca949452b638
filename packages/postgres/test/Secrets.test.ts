/** What `pg_dump` shows of a login, with real sockets and real encryption. */
// @module-tag long
import { Client, CloudNode, Mutation } from "@distri/core"
import { DistriNode } from "@distri/node"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import { assert } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { execFileSync } from "node:child_process"
import { tagOf } from "../../core/test/functions/mutations.ts"
import { newSecret } from "../../harness/peer/cloud.ts"
import { installed } from "../../harness/postgres/Postgres.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { PostgresEngine } from "../src/index.ts"

const test = withSharedServer()

test("[SE20] [SE21] a dump has neither token nor fingerprint, and another node replays", function* ({
  sql,
  url
}) {
  const platform = DistriNode.layerKey(newSecret())
  /** Each call has a node of its own. */
  const login = Effect.fnUntraced(
    function* (password: string, token: string) {
      const Login = Mutation.make("Login", { payload: Schema.String, success: Schema.String })
      const engine = PostgresEngine.layer({ url, schema: "shop" })
      const node = Layer.provide(
        CloudNode.layer(RpcGroup.make(Login), { listen: "127.0.0.1:0", engine, drainTimeout: 0 }),
        Login.toLayer(() => Effect.succeed(token))
      )
      const { address } = Context.get(yield* Layer.build(node), CloudNode)
      const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
      return yield* tagOf(client.call(Login, password, { idempotencyKey: "k" }))
    },
    Effect.scoped,
    Effect.provide(platform)
  )
  yield* login("horse", "first-token")
  const [stored] = yield* sql("select fingerprint::text from shop.keys")
  const ofPayload = Fingerprint.of('Login "horse"')
  const dump = execFileSync(`${installed}/pg_dump`, ["-a", "-n", "shop", url])
  const has = (text: string) =>
    dump.includes(text) || dump.includes(Buffer.from(text).toString("hex"))
  // The kind of the outcome, and a fingerprint of only the service and the key, show that a dump prints such values.
  assert.isTrue(["success ", String(stored!["fingerprint"])].every(has))
  assert.deepEqual(["first-token", String(ofPayload), "horse"].filter(has), [])
  assert.equal(yield* login("horse", "second-token"), "first-token")
  assert.equal(yield* login("staple", "third-token"), "InvalidPayload")
})
