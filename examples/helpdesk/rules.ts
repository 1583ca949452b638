/** Who sees and changes what. `db` applies this in every handler. */
import { db, User } from "distri"
import { Effect, Layer, Schema } from "effect"
import { Me, type Role } from "./api.ts"
import { Comments, Invitations, Members, Orgs, Suggestions, Tickets } from "./model.ts"

const withRole = (...roles: Array<typeof Role.Type>) =>
  Effect.fnUntraced(function* ({ id }: { readonly id: string }) {
    const seats = yield* db(Members).find({ filter: { userId: id, role: { $in: roles } } })
    return { orgId: { $in: seats.map(({ orgId }) => orgId) } }
  })
export const [owner, agent] = [withRole("owner"), withRole("owner", "agent")]
const member = withRole("owner", "agent", "viewer")

const ofPeople = Layer.mergeAll(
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

/** The desk itself, at work for the organisation `id`. No caller can be this user: only handlers and jobs make it. */
class Desk extends User.make("Desk", Schema.Struct({ id: Schema.String })) {}

/** For what no member does, such as a job or a signed request. It reaches no other organisation. */
export const asDeskOf = (orgId: string) => Desk.as({ id: orgId })

const itsOrg = ({ id }: { readonly id: string }) => Effect.succeed({ orgId: id })

const ofDesk = Layer.mergeAll(
  Tickets.rules(Desk, { read: itsOrg, write: itsOrg }),
  Suggestions.rules(Desk, { read: itsOrg, write: itsOrg }),
  Members.rules(Desk, { read: itsOrg, write: itsOrg }),
  Invitations.rules(Desk, { read: itsOrg, write: itsOrg }),
  Orgs.rules(Desk, { read: ({ id }) => Effect.succeed({ _id: id }) })
)

export const rules = Layer.merge(ofPeople, ofDesk)
