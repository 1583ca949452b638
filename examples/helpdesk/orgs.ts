/** Organisations, invitations and roles. `rules.ts` decides who may do each of these. */
import { asSystem, db } from "distri"
import { DateTime, Effect } from "effect"
import { randomUUID } from "node:crypto"
import * as Api from "./api.ts"
import { Invitations, Members, Orgs, Tickets } from "./model.ts"
import { asDeskOf } from "./rules.ts"

/** Makes the caller a member. The desk writes that, since the caller has no role yet. */
const join = Effect.fnUntraced(function* (seat: Omit<typeof Api.Seat.Type, "_id">) {
  const me = yield* Api.Me
  const member = { ...seat, userId: me.id, name: me.name, email: me.email }
  yield* db(Members).add(member).pipe(asDeskOf(seat.orgId))
})

/** Fails, and so undoes the mutation, if no owner is left. The desk counts, since the caller may just have left. */
const keepOwner = Effect.fnUntraced(function* (orgId: string) {
  const owners = yield* db(Members).count({ orgId, role: "owner" }).pipe(asDeskOf(orgId))
  if (owners === 0) return yield* new Api.Refused({ message: "An organisation needs an owner." })
})

export const home = Api.Home.toLayer(function* () {
  const me = yield* Api.Me
  const seats = yield* db(Members).find({ filter: { userId: me.id } })
  const invitations = yield* db(Invitations).find({ filter: { email: me.email }, limit: 20 })
  return { seats, invitations }
})

export const team = Api.Team.toLayer(({ orgId }) => db(Members).find({ filter: { orgId } }))

export const createOrg = Api.CreateOrg.toLayer(function* ({ name, slaSeconds }) {
  // The system adds it, since no rule can name an organisation that has no id yet.
  const orgId = yield* asSystem(db(Orgs).add({ name, slaSeconds, secret: randomUUID() }))
  yield* join({ orgId, orgName: name, role: "owner" })
  return orgId
})

export const invite = Api.Invite.toLayer(function* ({ orgId, email: address, role }) {
  const org = yield* db(Orgs).getOrFail(orgId)
  const email = address.toLowerCase()
  const now = yield* DateTime.now
  const until = DateTime.toDateUtc(DateTime.add(now, { days: 7 }))
  // The write comes first, so that the rules refuse anybody but an owner. A later failure undoes it.
  yield* db(Invitations).add({ orgId, orgName: org.name, role, email, until })
  const members = yield* db(Members).count({ orgId, email })
  if (members > 0) return yield* new Api.Refused({ message: `${address} is a member.` })
})

/** Uses up all invitations of this address to the organisation. */
export const accept = Api.Accept.toLayer(function* ({ invitationId }) {
  const { orgId, orgName, role, email } = yield* db(Invitations).getOrFail(invitationId)
  yield* db(Invitations).deleteAll({ email, orgId }).pipe(asDeskOf(orgId))
  yield* join({ orgId, orgName, role }).pipe(
    Effect.catchTag("DuplicateKey", () => new Api.Refused({ message: "You are a member." }))
  )
})

export const setRole = Api.SetRole.toLayer(function* ({ memberId, role }) {
  yield* db(Members).update(memberId, { set: { role } })
  const member = yield* db(Members).getOrFail(memberId)
  yield* keepOwner(member.orgId)
})

/** The member's tickets lose their assignee. */
export const remove = Api.Remove.toLayer(function* ({ memberId }) {
  const { orgId, userId } = yield* db(Members).getOrFail(memberId)
  yield* db(Tickets).updateAll({ orgId, assignee: userId }, { set: { assignee: null } })
  yield* db(Members).delete(memberId)
  yield* keepOwner(orgId)
})

export const setWebhook = Api.SetWebhook.toLayer(function* ({ orgId, url }) {
  yield* db(Orgs).update(orgId, { set: { url } })
  const { secret } = yield* db(Orgs).getOrFail(orgId)
  return { secret }
})
