/** A handler for each service of `api.ts`. They run on the nodes. */
import { db } from "distri"
import { Greet, Me, Visits } from "./api.ts"
import { Visitors } from "./model.ts"

/** One transaction, which takes effect once, however often the client has to retry. */
export const greet = Greet.toLayer(function* () {
  const { id, name } = yield* Me
  yield* db(Visitors).update(id, { set: { name }, inc: { visits: 1 } }, { upsert: true })
  return `Hello, ${name}!`
})

export const visits = Visits.toLayer(function* () {
  const most = yield* db(Visitors).find({ sort: [["visits", -1]], limit: 10 })
  return most.map(({ name, visits }) => ({ name, visits }))
})
