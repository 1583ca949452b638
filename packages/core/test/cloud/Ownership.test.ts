/** Isolation in the database: between callers, and between callers and the cloud's own collections. */
import { assert, describe } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type { UserOperation } from "@distri/store/command/Command"
import { Refuse } from "@distri/features/admin/services/AccessServices"
import { StatsService } from "@distri/features/monitoring/StatsService"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import { simulated } from "../../../harness/simulated.ts"
import {
  asked,
  clientAs,
  cloudKey,
  connect,
  keyOf,
  local,
  nothing,
  type Question,
  read
} from "../../../harness/callers.ts"
import { Base, startNode } from "../../../harness/cloud.ts"
import { onPostgres } from "../../../harness/tags.ts"

const own = "distri--refused"
const put = (id: string, n: number, collection = "a"): UserOperation => ({
  _tag: "UpdateDocument",
  collection,
  id,
  replace: { _id: id, n },
  upsert: true
})
const create = { _tag: "CreateCollection", collection: "a" } as const

const start = startNode(7401, [], { database: () => true }).pipe(
  Effect.provide(MemoryTransport.layerAs(cloudKey))
)

describe("ownership", () => {
  onPostgres(simulated)(
    "[SE5] a guessed key neither reads nor blocks the write of another caller",
    () =>
      Effect.gen(function* () {
        yield* start
        const proofs = [keyOf("web"), keyOf("shop"), keyOf("cloud"), cloudKey, nothing]
        const clients = yield* Effect.forEach(proofs, (proof) => clientAs(proof))
        yield* clients[0]!.documents.execute(create)
        const idempotencyKey = "payment-1"
        for (const [n, { documents }] of clients.entries()) {
          const first = yield* documents.execute(put(`${n}`, n), { idempotencyKey })
          const again = yield* documents.execute(put(`${n}`, n), { idempotencyKey })
          assert.deepStrictEqual(again, first)
        }
        assert.strictEqual(yield* clients[0]!.documents.count("a"), proofs.length)
        // A client of the same name is the same caller.
        const { documents } = yield* clientAs(keyOf("web"))
        const other = yield* Effect.flip(documents.execute(put("x", 1), { idempotencyKey }))
        assert.strictEqual(other._tag, "IdempotencyKeyReused")
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  onPostgres(simulated)("[SE5] a caller cannot write in another caller's session", () =>
    Effect.gen(function* () {
      yield* start
      const web = yield* connect({ proof: keyOf("web") })
      const session = JSON.parse(yield* read(web, { service: "OpenSession" })) as string
      const client = yield* clientAs(keyOf("web"))
      const other = yield* clientAs(keyOf("shop"))
      yield* client.documents.execute(create)
      const idempotencyKey = `session/${session}/1`
      const error = yield* Effect.flip(other.documents.execute(put("1", 1), { idempotencyKey }))
      assert.strictEqual(error._tag, "SessionExpired")
      const first = yield* client.documents.execute(put("1", 2), { idempotencyKey })
      assert.deepStrictEqual(
        yield* client.documents.execute(put("1", 2), { idempotencyKey }),
        first
      )
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  onPostgres(simulated)("[SE3] the collections of the cloud itself are closed to all callers", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const { call, documents } = yield* clientAs(local)
      yield* call(Refuse, { name: "client/web" })
      yield* documents.execute(create)
      const remove: UserOperation = { _tag: "DeleteDocuments", collection: own, filter: {} }
      const operations: ReadonlyArray<UserOperation> = [
        { _tag: "DeleteCollection", collection: own },
        { _tag: "CreateCollection", collection: "distri--mine" },
        remove,
        put("client/shop", 1, own),
        { _tag: "Batch", operations: [put("1", 1) as never, remove as never] }
      ]
      for (const operation of operations)
        // A write with a key is sent alone; one without a key is batched.
        for (const options of [{}, { idempotencyKey: "1" }]) {
          const error = yield* Effect.flip(documents.execute(operation, options))
          assert.strictEqual(error._tag, "InvalidCommand")
        }
      const bytes: ReadonlyArray<Question> = [
        { service: "DeleteDocument", data: {}, params: [own] },
        { service: "AddDocument", data: {}, params: [own] },
        { service: "ReadCollection", params: [own] },
        { service: "GetDocument", params: [own, "client/web", "local"] },
        { service: "GetDocument", params: [own, "client/web"] },
        { service: "distri/GetDocuments", data: { collection: own, ids: ["client/web"] } },
        ...["Find", "Explain", "Aggregate", "LiveQuery", "Watch"].map((name) => ({
          service: `distri/${name}`,
          params: [own]
        })),
        { service: "distri/Distinct", data: { path: "_id" }, params: [own] },
        { service: "Watch", params: [own] }
      ]
      const connection = yield* connect({ proof: local })
      const answers = yield* Effect.forEach(bytes, (question) =>
        Effect.map(
          read(connection, question),
          (text) => (JSON.parse(text) as { _tag: string })._tag
        )
      )
      assert.deepStrictEqual(answers, [
        "InvalidCommand",
        "InvalidCommand",
        ...bytes.slice(2).map(() => "CollectionNotFound")
      ])
      for (const read of [documents.count(own), documents.explain({ collection: own })])
        assert.strictEqual(
          (yield* Effect.flip<unknown, { _tag: string }, never>(read))._tag,
          "CollectionNotFound"
        )
      assert.strictEqual(yield* documents.count("a"), 0)
      const { collections } = yield* call(StatsService, undefined)
      assert.deepStrictEqual(
        collections.map(({ name }) => name),
        ["a"]
      )
      assert.strictEqual(yield* asked({ proof: keyOf("web") }, { service: "Echo" }), "HelloRefused")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )
})
