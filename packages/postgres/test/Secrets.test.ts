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
    function* (schema: "plain" | "sealed", password: string, token: string) {
      const Login = Mutation.make("Login", {
        payload: Schema.String,
        success: Schema.String,
        secret: schema === "sealed"
      })
      const engine = PostgresEngine.layer({ url, schema })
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
  yield* login("plain", "horse", "first-token")
  yield* login("sealed", "horse", "first-token")
  const [stored] = yield* sql("select fingerprint::text from plain.keys")
  const ofPayload = Fingerprint.of('Login "horse"')
  const revealedBy = (schema: string) => {
    const dump = execFileSync(`${installed}/pg_dump`, ["-a", "-n", schema, url])
    return ["first-token", String(ofPayload), "horse", String(stored!["fingerprint"])].map(
      (text) => dump.includes(text) || dump.includes(Buffer.from(text).toString("hex"))
    )
  }
  // The stored fingerprint names only the service and the key. It shows that a dump prints such numbers.
  assert.deepEqual(revealedBy("plain"), [true, false, false, true])
  assert.deepEqual(revealedBy("sealed"), [false, false, false, true])
  assert.equal(yield* login("sealed", "horse", "second-token"), "first-token")
  assert.equal(yield* login("sealed", "staple", "third-token"), "InvalidPayload")
})
