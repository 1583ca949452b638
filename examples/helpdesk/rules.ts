/** Who sees and changes what. `db` applies this in every handler. */
import { db } from "distri"
import { Effect, Layer } from "effect"
import { Me, type Role } from "./api.ts"
import { Comments, Invitations, Members, Orgs, Suggestions, Tickets } from "./model.ts"

const withRole = (...roles: Array<typeof Role.Type>) =>
  Effect.fnUntraced(function* ({ id }: { readonly id: string }) {
    const seats = yield* db(Members).find({ filter: { userId: id, role: { $in: roles } } })
    return { orgId: { $in: seats.map(({ orgId }) => orgId) } }
  })
export const [owner, agent] = [withRole("owner"), withRole("owner", "agent")]
const member = withRole("owner", "agent", "viewer")

export const rules = Layer.mergeAll(
  Tickets.rules(Me, { read: member, write: agent }),
  Comments.rules(Me, { read: member, write: agent }),
  Suggestions.rules(Me, { read: member, write: agent }),
  Members.rules(Me, { read: member, write: owner }),
  Orgs.rules(Me, {
    read: (me) => Effect.map(member(me), ({ orgId }) => ({ _id: orgId })),
    write: (me) => Effect.map(owner(me), ({ orgId }) => ({ _id: orgId }))
  }),
  Invitations.rules(Me, {
    *read(me) {
      return { $or: [yield* owner(me), ...(me.emailVerified ? [{ email: me.email }] : [])] }
    },
    write: owner
  })
)
