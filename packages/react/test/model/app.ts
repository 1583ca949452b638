/** The program under the pages. Each write appends its id to a list, so a list shows whose, when and how often. */
import { Collection, db, Mutation, Query, User } from "@distri/core"
import { Effect, Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

export const users = ["ada", "bob", "eve"]

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Refused extends Schema.TaggedError<Refused>()("Refused", {}) {}

const ids = Schema.Array(Schema.Int)

/** One for each user, and the `counter`, which counts by its length. */
export class Lists extends Collection.make("lists", {
  document: Schema.Struct({ _id: Schema.String, ids }),
  open: true
}) {}

const write = {
  user: Me,
  payload: Schema.Struct({ id: Schema.Int, fails: Schema.Boolean }),
  error: Refused
}
/** Appends to the user's list. */
export class Note extends Mutation.make("Note", write) {}
/** Also reads and replaces the counter, so it conflicts with the other page. */
export class Count extends Mutation.make("Count", write) {}

export const List = Schema.Struct({ reader: Schema.String, ids })
export class Mine extends Query.make("Mine", { user: Me, success: List }) {}
export class Counter extends Query.make("Counter", { user: Me, success: List }) {}
/** A gateway that exposes it accepts a page without a token, as a guest. */
class Welcome extends Query.make("Welcome", { user: Me.optional }) {}

export const ForUsers = RpcGroup.make(Note, Count, Mine, Counter)
export const Api = ForUsers.add(Welcome)

function* read(list: string) {
  const ids = Option.getOrUndefined(yield* db(Lists).get(list))?.ids ?? []
  return { reader: (yield* Me).id, ids }
}

function* note({ fails, id }: typeof write.payload.Type) {
  yield* db(Lists).update((yield* Me).id, { push: { ids: id } }, { upsert: true })
  if (fails) return yield* new Refused()
}

export const handlers = Layer.mergeAll(
  Note.toLayer(note),
  Count.toLayer(function* (payload) {
    const { ids } = yield* read("counter")
    yield* db(Lists).replace({ _id: "counter", ids: [...ids, payload.id] }, { upsert: true })
    yield* note(payload)
  }),
  Mine.toLayer(function* () {
    return yield* read((yield* Me).id)
  }),
  Counter.toLayer(function* () {
    return yield* read("counter")
  }),
  Welcome.toLayer(() => Effect.void)
)
