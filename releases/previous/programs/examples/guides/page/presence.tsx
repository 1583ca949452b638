/** The examples of docs/guides/presence.md. */
import { Client, Collection, db, joinRoom, Presence, User } from "distri"
import { usePresence } from "distri/react"
import { Effect, Schema } from "effect"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, name: Schema.String })) {}
class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

export class Viewers extends Presence.make("Viewers", {
  user: Me,
  show: ["name"],
  room: Schema.String,
  state: Schema.Struct({ typing: Schema.Boolean })
}) {}

// On the nodes: who may read a ticket may be in its room.
export const viewers = Viewers.toLayer((ticketId) => db(Tickets).get(ticketId))

// In the page
export const Reply = ({ ticketId }: { ticketId: string }) => {
  const [others, setState] = usePresence(Viewers, ticketId, { typing: false })
  return (
    <>
      <input onChange={({ target }) => setState({ typing: target.value !== "" })} />
      {others.map(({ key, user, state }) => state.typing && <p key={key}>{user.name} types</p>)}
    </>
  )
}

export const bot = Effect.gen(function* () {
  const setState = yield* joinRoom(yield* Client, Viewers, "t1", { typing: false }, console.log)
  setState({ typing: true })
})
