import { Client, db } from "distri"
import { Console, Effect, Option, Stream } from "effect"
import { Feed, Me, NotInRoom, Post } from "../chat/api.ts"
import { Messages, Seats } from "../chat/model.ts"

const printFeed = Effect.gen(function* () {
  const client = yield* Client
  yield* Stream.runForEach(client.live(Feed, { room: "red" }), ({ value, version }) =>
    Console.log(version, value)
  )
}).pipe(Effect.provideService(Me, { id: "ada" }))

const send = Effect.fnUntraced(function* (text: string) {
  const client = yield* Client
  yield* client.call(Post, { room: "red", text })
  yield* client.synced // the feed has the message now: remove its placeholder
})

const feed = Feed.toLayer(
  function* ({ room }) {
    const me = yield* Me
    const seat = yield* db(Seats).get(`${room}/${me.id}`)
    if (Option.isNone(seat)) return yield* new NotInRoom()
    return true
  },
  ({ room }) => db(Messages).find({ filter: { room }, sort: [["number", -1]], limit: 10 })
)

export { feed, printFeed, send }
