/** Opens the data folder and storage of a node that was set back, and has abandoned its later history. */
import { Collection } from "distri"
import { App } from "distri/app"
import { FolderStorage } from "distri/node"
import { Effect, Schema } from "effect"
import { unpack } from "../shared/archive.ts"
import { same } from "../shared/assertions.ts"
import { alone, archived, onCloud, type Place } from "../shared/cloud.ts"
import { distri, restore } from "../shared/command.ts"
import { add, documentsIn, storedIn } from "../shared/documents.ts"

class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}

const cluster = "shop"

const app = App.make({
  name: cluster,
  api: [],
  collections: [Orders],
  handlers: [],
  // Retention deletes nothing, whenever the node runs.
  node: { backup: { cron: "0 3 29 2 *", zone: "UTC", keep: 100, continuous: true } }
})

/** A line of `distri restore STORAGE`. */
interface Listed {
  readonly restorable: { readonly history: string; readonly from: { readonly version: number } }
}

const ordersOf = (...ids: ReadonlyArray<string>) => ids.map((_id) => ({ _id }))

/** A restore takes the abandoned history only by name, and the node starts without `DISTRI_ABANDON`. */
export const abandoned = Effect.gen(function* () {
  const file = yield* unpack("0.5.0", "abandoned")
  const storage = file("storage")
  const restored = (...flags: ReadonlyArray<string>) =>
    Effect.flatMap(restore(storage, flags), ({ backup }) => documentsIn(backup, "orders"))
  const [first] = (yield* distri<Listed>(["restore", storage]))
    .map(({ restorable }) => restorable)
    .toSorted((a, b) => a.from.version - b.from.version)
  same("the first history", yield* restored("--history", first!.history), ordersOf("kept", "lost"))
  same("the second history", yield* restored(), ordersOf("kept", "new"))

  const node = (place: Place) => app.node({ ...place, storage: FolderStorage.layer(storage) })
  const places = alone({ data: file("data") })
  yield* onCloud(
    { cluster, node },
    places,
    Effect.andThen(add("orders", { _id: "later" }), archived)
  )
  const orders = yield* onCloud({ cluster, node }, places, storedIn("orders"))
  same("the orders", orders, ordersOf("kept", "later", "new"))
})
