/** Organisations, invitations and roles. */
import { asSystem, db } from "distri"
import { DateTime, Effect, Layer } from "effect"
import { randomUUID } from "node:crypto"
import * as Api from "./api.ts"
import { Invitations, Members, Orgs, Tickets } from "./model.ts"
import { asDeskOf } from "./rules.ts"

/** As the desk, since the caller is no member yet. */
const join = (seat: Omit<typeof Api.Seat.Type, "_id">) =>
  Api.Me.use(({ id, name, email }) =>
    db(Members)
      .add({ ...seat, userId: id, name, email })
      .pipe(asDeskOf(seat.orgId))
  )

/** As the desk, since the caller may just have left. */
const keepOwner = Effect.fnUntraced(function* (orgId: string) {
  const owners = yield* db(Members).count({ orgId, role: "owner" }).pipe(asDeskOf(orgId))
  if (owners === 0) return yield* new Api.Refused({ message: "An organisation needs an owner." })
})

export const orgs = Layer.mergeAll(
  Api.Home.toLayer(function* () {
    const { id, email } = yield* Api.Me
    const seats = yield* db(Members).find({ filter: { userId: id } })
    return { seats, invitations: yield* db(Invitations).find({ filter: { email }, limit: 20 }) }
  }),
  Api.Team.toLayer(({ orgId }) => db(Members).find({ filter: { orgId } })),
  Api.CreateOrg.toLayer(function* ({ name, slaSeconds }) {
    // As the system, since no rule can name an organisation that has no id yet.
    const orgId = yield* asSystem(db(Orgs).add({ name, slaSeconds, secret: randomUUID() }))
    yield* join({ orgId, orgName: name, role: "owner" })
    return orgId
  }),
  Api.Invite.toLayer(function* ({ orgId, email, role }) {
    const { name: orgName } = yield* db(Orgs).getOrFail(orgId)
    const until = DateTime.toDateUtc(DateTime.add(yield* DateTime.now, { days: 7 }))
    yield* db(Invitations).add({ orgId, orgName, role, email: email.toLowerCase(), until })
    if ((yield* db(Members).count({ orgId, email: email.toLowerCase() })) > 0)
      return yield* new Api.Refused({ message: `${email} is a member.` })
  }),
  Api.Accept.toLayer(function* ({ invitationId }) {
    const { orgId, orgName, role, email } = yield* db(Invitations).getOrFail(invitationId)
    yield* db(Invitations).deleteAll({ email, orgId }).pipe(asDeskOf(orgId))
    yield* join({ orgId, orgName, role }).pipe(
      Effect.catchTag("DuplicateKey", () => new Api.Refused({ message: "You are a member." }))
    )
  }),
  Api.SetRole.toLayer(function* ({ memberId, role }) {
    yield* db(Members).update(memberId, { set: { role } })
    yield* keepOwner((yield* db(Members).getOrFail(memberId)).orgId)
  }),
  Api.Remove.toLayer(function* ({ memberId }) {
    const { orgId, userId } = yield* db(Members).getOrFail(memberId)
    yield* db(Tickets).updateAll({ orgId, assignee: userId }, { set: { assignee: null } })
    yield* db(Members).delete(memberId)
    yield* keepOwner(orgId)
  }),
  Api.SetWebhook.toLayer(({ orgId, url }) =>
    Effect.andThen(db(Orgs).update(orgId, { set: { url } }), db(Orgs).getOrFail(orgId))
  )
)
