/** For `distri check`: what must be true of the chat, beyond what its schemas say. */
import { Client, db } from "distri"
import type { Sim } from "distri/simulation"
import { Effect } from "effect"
import { Feed, Me, Post } from "./api.ts"
import { Messages, Rooms } from "./model.ts"

export const options: Sim.CheckOptions = {
  invariants: {
    *"a room counts its messages"() {
      for (const { _id: room, messages } of yield* db(Rooms).find({}))
        if ((yield* db(Messages).count({ room })) !== messages) return false
      return true
    },
    "no two posts in a room get one number"({ calls }) {
      const posts = calls(Post).map(({ payload, result }) => `${payload.room} ${result}`)
      return new Set(posts).size === posts.length
    },
    *"a stranger cannot read a room"() {
      const [room] = yield* db(Rooms).find({ limit: 1 })
      const reading = (yield* Client).call(Feed, { room: room?._id ?? "none" })
      return yield* Effect.isFailure(Me.as({ id: "a stranger" })(reading))
    }
  }
}
