/** A node that serves `app.ts`. It takes the flags of `log/node.ts`. */
import { db } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { runNode } from "../log/runNode.ts"
import {
  CpuTime,
  Echo,
  Feed,
  Me,
  Messages,
  Name,
  People,
  Services,
  SessionName,
  Visit
} from "./app.ts"

const nameOf = (id: string) => Effect.map(db(People).getOrFail(id), ({ name }) => name)

const visit = Visit.toLayer(function* (id) {
  const visits = (yield* db(People).getOrFail(id)).visits + 1
  yield* db(People).update(id, { set: { visits } })
  return visits
})

const feed = Feed.toLayer(
  () => Me.use(({ id }) => db(People).getOrFail(id)),
  function* (room) {
    const latest = yield* db(Messages).find({ filter: { room }, sort: [["number", -1]], limit: 10 })
    const rows = []
    for (const { author, number, text } of latest)
      rows.push({ number, text, author: yield* nameOf(author) })
    return rows
  }
)

runNode(
  Services,
  Layer.mergeAll(
    Echo.toLayer(Effect.succeed),
    CpuTime.toLayer(() => Effect.succeed(process.cpuUsage().user + process.cpuUsage().system)),
    Name.toLayer(nameOf),
    SessionName.toLayer(nameOf),
    visit,
    feed
  ),
  { database: () => true }
)
