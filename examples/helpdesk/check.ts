/** What must hold whatever the users do. `distri check` draws their calls. */
import { Client, db } from "distri"
import type { Sim } from "distri/simulation"
import { ConfigProvider, DateTime, Effect, Layer, Option } from "effect"
import * as Api from "./api.ts"
import { app as helpdesk } from "./app.ts"
import { Comments, Invitations, Members, Orgs, Suggestions, Tickets } from "./model.ts"

const config = ConfigProvider.fromUnknown({ MODEL_URL: "https://model.test" })
export const app: Sim.App = (node) => Layer.provide(helpdesk(node), ConfigProvider.layer(config))

const invariants: Record<string, Sim.Invariant> = {
  *"a stranger sees nothing of an organisation"({ users, ask }) {
    for (const { _id: orgId } of yield* db(Orgs).find({})) {
      const members = yield* db(Members).distinct("userId", { orgId })
      const user = users.find(({ id }) => !members.includes(id))
      if (user === undefined) continue
      const team = yield* ask(user, Api.Team, { orgId })
      if (Option.exists(team, ({ length }) => length > 0)) return "its team"
      for (const { _id, status } of yield* db(Tickets).find({ filter: { orgId }, limit: 1 })) {
        const inbox = yield* ask(user, Api.Inbox, { orgId, status })
        if (Option.exists(inbox, ({ documents }) => documents.length > 0)) return "its inbox"
        const counts = yield* ask(user, Api.Counts, { orgId })
        if (Option.exists(counts, (all) => all[status] > 0)) return "its counts"
        if (Option.isSome(yield* ask(user, Api.Thread, { ticketId: _id }))) return "a ticket"
      }
      for (const { _id: ticketId } of yield* db(Suggestions).find({ filter: { orgId }, limit: 1 }))
        if (Option.isSome(yield* ask(user, Api.Suggestion, { ticketId }))) return "a suggestion"
    }
  },
  *"only an owner manages, and a viewer changes no ticket"({ users }) {
    const { call } = yield* Client
    for (const seat of yield* db(Members).find({ filter: { role: { $ne: "owner" } } })) {
      const { _id: memberId, orgId, role } = seat
      const me = users.find(({ id }) => id === seat.userId) as Api.Me["Service"]
      const [ticket] = role === "viewer" ? yield* db(Tickets).find({ filter: { orgId } }) : []
      const forbidden = Effect.firstSuccessOf([
        call(Api.SetRole, { memberId, role }),
        call(Api.Invite, { orgId, role, email: "guest@example.test" }),
        call(Api.SetWebhook, { orgId, url: "https://example.test" }),
        ...(ticket ? [call(Api.SetStatus, { ticketId: ticket._id, status: ticket.status })] : [])
      ])
      if (me && (yield* Effect.isSuccess(Api.Me.as(me)(forbidden)))) return role
    }
  },
  *"an invitation works once"({ calls }) {
    const accepted = calls(Api.Accept).map(({ payload }) => payload.invitationId)
    return (yield* db(Invitations).count({ _id: { $in: accepted } })) === 0
  },
  *"an organisation has an owner, and numbers its tickets from 1"() {
    for (const { _id: orgId } of yield* db(Orgs).find({})) {
      if ((yield* db(Members).count({ orgId, role: "owner" })) === 0) return "no owner"
      const all = yield* db(Tickets).find({ filter: { orgId }, sort: [["number", 1]] })
      if (all.some(({ number }, at) => number !== at + 1)) return "a wrong number"
    }
  },
  *"a ticket counts its comments, and its assignee is a member"() {
    for (const { _id: ticketId, orgId, comments, assignee: userId } of yield* db(Tickets).find(
      {}
    )) {
      if ((yield* db(Comments).count({ orgId, ticketId })) !== comments) return "a wrong count"
      if (userId && (yield* db(Members).count({ orgId, userId })) !== 1) return "no member"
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
