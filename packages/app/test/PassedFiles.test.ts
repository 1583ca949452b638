import { assert, it } from "@effect/vitest"
import { ClusterDistri, Queue } from "@distri/cluster"
import { Client, Collection, db, Mutation, StoredFile, Topic, Upload, User } from "@distri/core"
import { TestCloud } from "@distri/simulation"
import { Effect, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { fileOf } from "../../harness/albums.ts"
import { long } from "../../harness/tags.ts"
import { App } from "../src/index.ts"

const payload = { file: StoredFile }
const document = Schema.Struct({ _id: Schema.String, ...payload })
class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Scans extends Collection.make("scans", { document, open: true }) {}
class Send extends Upload.make("Send", { user: Me }) {}
class Jobs extends Queue.make("jobs", Schema.Union([StoredFile, Schema.String])) {}
class Sent extends Topic.make("Sent", StoredFile) {}
const Scan = Workflow.make("Scan", { payload, idempotencyKey: ({ file }) => file.name })
const Printer = Entity.make("Printer", [
  Rpc.make("Print", { payload }).annotate(ClusterSchema.Persisted, true)
])

const refused = ["job", "id", "replacement", "event", "workflow", "message"] as const
const allowed = ["link", "written", "unchanged", "read"] as const

class Pass extends Mutation.make("Pass", {
  user: Me,
  payload: Schema.Struct({ ...payload, way: Schema.Literals([...refused, ...allowed]) })
}) {}

const pass = Pass.toLayer(function* ({ file, way }) {
  if (way === "written")
    yield* Effect.orDie(db(Scans).replace({ _id: "a", file }, { upsert: true }))
  if (way === "unchanged")
    yield* Effect.orDie(db(Scans).update("a", { set: { "file.fileId": file.fileId } }))
  if (way === "read") yield* db(Scans).get("a")
  if (way === "id") yield* Jobs.offer(file.fileId)
  else if (way === "link") yield* Jobs.offer(`see /files/${file.fileId}`)
  else if (way === "replacement")
    yield* Jobs.offer(file, { id: file.fileId, ifExists: "replace", delay: "1 day" })
  else if (way === "event") yield* Sent.publish(file)
  else if (way === "workflow") yield* ClusterDistri.start(Scan, { file })
  else if (way === "message") yield* ClusterDistri.send(Printer, "a", "Print", { file })
  else yield* Jobs.offer(file)
})

const app = App.make({
  api: [Send, Pass],
  collections: [Scans],
  handlers: [Send.toLayer(() => Effect.succeed(true)), pass],
  workers: [
    Jobs.consume(() => Effect.void),
    Scan.toLayer(() => Effect.void),
    Printer.toLayer({ Print: () => Effect.void })
  ]
})

long(it.live)("[FI14] a mutation passes no file of another user on to background work", () =>
  Effect.gen(function* () {
    const { call, upload } = yield* Client
    const file = yield* upload(Send, { file: fileOf("of ada") })
    for (const way of [...refused, ...allowed]) {
      yield* call(Pass, { file, way })
      const outcome = yield* call(Pass, { file: { ...file, name: "other" }, way }).pipe(
        Me.as({ id: "bob" }),
        Effect.match({ onSuccess: () => "allowed", onFailure: ({ _tag }) => _tag })
      )
      assert.strictEqual(
        outcome,
        allowed.some((each) => each === way) ? "allowed" : "NotAuthorized",
        way
      )
    }
  }).pipe(Me.as({ id: "ada" }), Effect.provide(TestCloud.layer(app)))
)
