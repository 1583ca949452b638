/** A node that serves `app.ts`, on the packages of any checkout (`useCheckout.ts`). */
import { runNode } from "../../log/runNode.ts"
import { collections, handlers, Services } from "./app.ts"

runNode(Services, handlers, {
  collections,
  databaseLimits: { maxDocuments: 100_000_000, maxBytes: 64 * 2 ** 30 }
})
