/** A program with each kind of protection, as an `App` and as composed layers. */
import { App } from "@distri/app"
import { ClusterDistri, Queue } from "@distri/cluster"
import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  Files,
  Mutation,
  Query,
  Service,
  StoredFile,
  Upload,
  User
} from "@distri/core"
import { Gateway } from "@distri/gateway"
import { Context, Effect, Layer, Queue as Mailbox, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String }), {
  trust: ["gateway"]
}) {}

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, owner: Schema.String, file: StoredFile })
}) {}

const WithFile = Schema.Struct({ file: StoredFile })
const success = Schema.String

export class SendFile extends Upload.make("SendFile", { user: Me }) {}
export class AddNote extends Mutation.make("AddNote", { user: Me, payload: WithFile }) {}
export class ByRule extends Query.make("ByRule", { user: Me, success }) {}
export class ByGuard extends Query.make("ByGuard", { user: Me, success }) {}
export class ByCallers extends Service.make("ByCallers", {
  success,
  callers: (caller) => caller._tag === "Client" && caller.name === "shop"
}) {}
export class ReadFile extends Service.make("ReadFile", {
  user: Me.optional,
  payload: WithFile,
  success
}) {}
export class Download extends Query.make("Download", {
  user: Me,
  http: "GET /download",
  success: Schema.NullOr(StoredFile)
}) {}

export const contentsOf = (file: StoredFile) => Stream.mkString(Stream.decodeText(Files.read(file)))
const noteIds = Effect.map(
  db(Notes).find({}),
  (notes) => notes.map(({ _id }) => _id).join() || "nothing"
)

const handlers = [
  Notes.rules(Me, {
    read: (me) => Effect.succeed({ owner: me.id }),
    write: (me) => Effect.succeed({ owner: me.id })
  }),
  SendFile.toLayer(() => Effect.succeed(true)),
  AddNote.toLayer(function* ({ file }) {
    yield* db(Notes).add({ _id: "note", owner: (yield* Me).id, file })
  }),
  ByRule.toLayer(() => noteIds),
  ByGuard.toLayer(
    // As in JavaScript, where no compiler notices that it returns nothing for the others.
    () => Effect.map(Me, ({ id }) => (id === "ada" ? true : (undefined as never))),
    () => Effect.succeed("yes")
  ),
  ByCallers.toLayer(() => Effect.succeed("yes")),
  ReadFile.toLayer(({ file }) => Effect.orDie(contentsOf(file))),
  Download.toLayer(() => Effect.map(db(Notes).find({}), ([note]) => note?.file ?? null))
] as const

export const api = [SendFile, AddNote, ByRule, ByGuard, ByCallers, ReadFile, Download] as const

/** Work that the test hands to a job. */
export class Tasks extends Context.Service<Tasks, Mailbox.Queue<Effect.Effect<void, never, any>>>()(
  "Tasks"
) {}
class Jobs extends Queue.make("jobs", Schema.Null) {}
export class RunJob extends Mutation.make("RunJob") {}
const runJob = RunJob.toLayer(() => Effect.asVoid(Jobs.offer(null)))
const worker = Jobs.consume(
  () => Effect.flatten(Effect.flatMap(Tasks, Mailbox.take)) as Effect.Effect<void, never, Tasks>
)
const tasks = Layer.effect(Tasks, Mailbox.unbounded())

/** The token is the user's id. */
const login = {
  authenticate: ({ token }: { token: string | undefined }) =>
    Effect.succeed(token ? { id: token } : undefined)
}

export const app = App.make({
  api,
  internal: [RunJob],
  collections: [Notes],
  handlers: [...handlers, runJob],
  workers: [worker],
  provide: [tasks],
  gateway: login
})

export const composed = {
  node: (options: CloudNodeOptions) =>
    worker.pipe(
      Layer.provideMerge(ClusterDistri.layer()),
      Layer.provideMerge(
        CloudNode.layer(RpcGroup.make(...api, RunJob), {
          ...options,
          collections: [Notes]
        })
      ),
      Layer.provide([...handlers, runJob]),
      Layer.provideMerge(tasks)
    ),
  gateway: (options: { listen: string }) =>
    Gateway.layer({ ...options, ...login, services: [...api] })
}
