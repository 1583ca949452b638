/**
 * Who sees and changes what. A rule returns a filter, and `db` keeps every handler and job within it.
 */
import { db, User } from "distri"
import { Effect, Schema } from "effect"
import { Me, type Role } from "./api.ts"
import { Comments, Invitations, Members, Orgs, Suggestions, Tickets } from "./model.ts"

interface Caller {
  readonly id: string
}

/** Makes a rule that matches the documents of the organisations in which the caller has one of `roles`. */
const withRole = (roles: ReadonlyArray<typeof Role.Type>) =>
  Effect.fnUntraced(function* (me: Caller) {
    const seats = yield* db(Members).find({ filter: { userId: me.id, role: { $in: roles } } })
    return { orgId: { $in: seats.map((seat) => seat.orgId) } }
  })

const owner = withRole(["owner"])
export const agent = withRole(["owner", "agent"])
const member = withRole(["owner", "agent", "viewer"])

/** The desk itself, at work for the organisation `id`. No caller can be this user: only handlers and jobs make it. */
class Desk extends User.make("Desk", Schema.Struct({ id: Schema.String })) {}

/** For what no member does, such as a job or a signed request. It reaches no other organisation. */
export const asDeskOf = (orgId: string) => Desk.as({ id: orgId })

const itsOrg = (desk: Caller) => Effect.succeed({ orgId: desk.id })

export const rules = [
  Tickets.rules(Me, { read: member, write: agent }),
  Comments.rules(Me, { read: member, write: agent }),
  Suggestions.rules(Me, { read: member, write: agent }),
  Members.rules(Me, { read: member, write: owner }),

  // An organisation has its id in `_id`, not in `orgId`.
  Orgs.rules(Me, {
    *read(me) {
      const { orgId } = yield* member(me)
      return { _id: orgId }
    },
    *write(me) {
      const { orgId } = yield* owner(me)
      return { _id: orgId }
    }
  }),

  // The owners see an invitation, and so does whoever has proved to have its address.
  Invitations.rules(Me, {
    *read(me) {
      const sent = yield* owner(me)
      return { $or: [sent, { email: me.email }] }
    },
    write: owner
  }),

  Tickets.rules(Desk, { read: itsOrg, write: itsOrg }),
  Suggestions.rules(Desk, { read: itsOrg, write: itsOrg }),
  Members.rules(Desk, { read: itsOrg, write: itsOrg }),
  Invitations.rules(Desk, { read: itsOrg, write: itsOrg }),
  Orgs.rules(Desk, { read: (desk) => Effect.succeed({ _id: desk.id }) })
]
