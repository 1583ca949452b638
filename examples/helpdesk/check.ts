/** What must hold whatever the users do. `distri check` draws their calls. */
import { db } from "distri"
import type { Sim } from "distri/simulation"
import { ConfigProvider, DateTime, Effect, Layer } from "effect"
import * as Api from "./api.ts"
import { app as helpdesk } from "./app.ts"
import { Comments, Invitations, Members, Orgs, Tickets } from "./model.ts"

const config = ConfigProvider.layer(ConfigProvider.fromUnknown({ MODEL_URL: "https://model.test" }))
export const app: typeof helpdesk = (node) => Layer.provide(helpdesk(node), config)

type Target = { orgId: string } | { ticketId: string } | { memberId: string }
const roleAt = Effect.fnUntraced(function* (it: Target, userId: string) {
  if ("ticketId" in it) it = yield* db(Tickets).getOrFail(it.ticketId)
  if ("memberId" in it) it = yield* db(Members).getOrFail(it.memberId)
  return (yield* db(Members).find({ filter: { orgId: it.orgId, userId } }))[0]?.role
})
const isEmpty = (it: unknown): boolean =>
  it instanceof Object ? Object.values(it).every(isEmpty) : !it

const invariants: Record<string, Sim.Invariant> = {
  *"a stranger sees nothing of an organisation"({ recent }) {
    for (const query of [Api.Team, Api.Inbox, Api.Counts, Api.Thread, Api.Suggestion])
      for (const { before, payload, result, user } of recent(query))
        if (!isEmpty(result) && !(yield* before(roleAt(payload, user!.id)))) return query._tag
  },
  *"owners manage, and agents work on tickets"({ recent }) {
    for (const call of [Api.Invite, Api.SetRole, Api.Remove, Api.SetWebhook])
      for (const { before, payload, user } of recent(call))
        if ((yield* before(roleAt(payload, user!.id))) !== "owner") return call._tag
    for (const call of [Api.OpenTicket, Api.SetStatus, Api.Assign, Api.AddComment, Api.Suggest])
      for (const { before, payload, user } of recent(call))
        if (((yield* before(roleAt(payload, user!.id))) ?? "viewer") === "viewer") return call._tag
  },
  *"an invitation gives its role to its addressee, once"({ recent, users }) {
    for (const { before, payload, user } of recent(Api.Accept)) {
      const { orgId, email, role } = yield* before(db(Invitations).getOrFail(payload.invitationId))
      if (users.find((one) => one["email"] === email)?.id !== user!.id) return "another user"
      if ((yield* roleAt({ orgId }, user!.id)) !== role) return false
      if ((yield* db(Invitations).count({ email, orgId })) > 0) return "it is still there"
    }
  },
  *"the inbox and a thread show what was asked for"({ recent }) {
    for (const { before, payload, result } of recent(Api.Inbox)) {
      const ids = result.documents.map(({ _id }) => _id)
      const asked = { _id: { $in: ids }, orgId: payload.orgId, status: payload.status }
      if ((yield* before(db(Tickets).count(asked))) !== ids.length) return false
    }
    return recent(Api.Thread).every(({ result: it }) => it.comments.length === it.ticket.comments)
  },
  *"an organisation has an owner, and numbers its tickets from 1"() {
    for (const { _id: orgId } of yield* db(Orgs).find({})) {
      if ((yield* db(Members).count({ orgId, role: "owner" })) === 0) return "no owner"
      const all = yield* db(Tickets).find({ filter: { orgId }, sort: [["number", 1]] })
      if (all.some(({ number }, at) => number !== at + 1)) return "a wrong number"
    }
  },
  *"a ticket counts its comments, and its assignee is a member"() {
    for (const { _id, orgId, comments, assignee } of yield* db(Tickets).find({})) {
      if ((yield* db(Comments).count({ orgId, ticketId: _id })) !== comments) return "the count"
      if (assignee && !(yield* roleAt({ orgId }, assignee))) return "no member"
    }
  },
  *"a ticket is escalated exactly if it has waited too long"({ calls }) {
    const moved = calls(Api.SetStatus).map(({ payload }) => payload.ticketId)
    for (const { _id, orgId, createdAt, escalated, status } of yield* db(Tickets).find({})) {
      const [first] = yield* db(Comments).find({ filter: { ticketId: _id, number: 1 } })
      const waitedMs = +(first?.at ?? DateTime.nowUnsafe().epochMilliseconds) - +createdAt
      const isLate = waitedMs >= (yield* db(Orgs).getOrFail(orgId)).slaSeconds * 1000
      const isWaiting = !first && status === "open" && !moved.includes(_id)
      if (escalated ? !isLate : isLate && isWaiting) return false
    }
  }
}

export const options = { invariants, coverageMin: 0.9, fetch: () => new Response("Restart it.") }
