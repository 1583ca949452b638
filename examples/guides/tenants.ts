/** The code of docs/guides/tenants.md. */
import { organization } from "better-auth/plugins/organization"
import { asSystem, CloudNode, type CloudNodeOptions, Collection, db, Files } from "distri"
import { Mutation, StoredFile, User } from "distri"
import { BetterAuth } from "distri/better-auth"
import { ClusterDistri, Queue, transact } from "distri/cluster"
import { Layer, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, sessionId: Schema.String })) {}

const auth = BetterAuth.make(Me, { emailAndPassword: { enabled: true }, plugins: [organization()] })

const Draft = Schema.Struct({ organizationId: Schema.String, file: StoredFile })
class Reports extends Collection.make("reports", {
  document: Schema.Struct({ _id: Schema.String, ...Draft.fields, lines: Schema.Int }),
  indexes: [{ name: "tenant", keys: ["organizationId"] }]
}) {}

function* mine({ id }: { id: string }) {
  const ids = yield* db(auth.collections.member).distinct("organizationId", { userId: id })
  return { organizationId: { $in: ids } }
}
const rules = Reports.rules(Me, { read: mine, write: mine })

class AddReport extends Mutation.make("AddReport", { user: Me, payload: Draft }) {}
class Counts extends Queue.make("counts", Schema.String) {}

const addReport = AddReport.toLayer(function* (draft) {
  yield* Counts.offer(yield* db(Reports).add({ ...draft, lines: 0 }))
})

const count = Counts.consume(function* (id) {
  const load = () => asSystem(db(Reports).getOrFail(id))
  const { file } = yield* transact("load", load, { success: Reports.document })
  const lines = yield* Stream.runCount(Stream.splitLines(Stream.decodeText(Files.read(file))))
  yield* transact("store", function* () {
    yield* asSystem(db(Reports).update(id, { set: { lines } }))
  })
})

const Api = RpcGroup.make(AddReport)

export const app = (options: CloudNodeOptions) =>
  count.pipe(
    Layer.provide(ClusterDistri.layer({ keepFinished: "1 day" })),
    Layer.provideMerge(CloudNode.layer(Api, { ...options, closed: true, collections: [Reports] })),
    Layer.provide([auth.layer, rules, addReport])
  )
