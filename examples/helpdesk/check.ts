/** What must hold whatever the users do. `distri check` draws their calls. */
import { db } from "distri"
import type { Sim } from "distri/simulation"
import { ConfigProvider, DateTime, Effect, Layer } from "effect"
import { createHmac } from "node:crypto"
import * as Api from "./api.ts"
import { app as helpdesk } from "./app.ts"
import { Comments, Invitations, Members, Orgs, Suggestions, Tickets } from "./model.ts"

const config = ConfigProvider.layer(ConfigProvider.fromUnknown({ MODEL_URL: "https://model.test" }))
export const app: typeof helpdesk = (node) => Layer.provide(helpdesk(node), config)

/** The outside world: a model that echoes, and the receiver of webhooks. Each run starts anew. */
const hooks: Array<Record<string, string> & { ticketId: string; raw: string }> = []
const setup = Effect.sync(() => hooks.splice(0))
const fetch = async (request: Request) => {
  const [{ url, headers }, raw] = [request, await request.text()]
  if (headers.has("x-delivery"))
    hooks.push({ ...JSON.parse(raw), url, raw, signature: headers.get("x-signature") })
  return new Response(`Re: ${raw}`)
}

type Target =
  | { orgId: string }
  | { ticketId: string }
  | { memberId: string }
  | { commentId: string }
const roleAt = Effect.fnUntraced(function* (it: Target, userId: string) {
  if ("commentId" in it) it = yield* db(Comments).getOrFail(it.commentId)
  if ("ticketId" in it) it = yield* db(Tickets).getOrFail(it.ticketId)
  if ("memberId" in it) it = yield* db(Members).getOrFail(it.memberId)
  return (yield* db(Members).find({ filter: { orgId: it.orgId, userId } }))[0]?.role
})
const isEmpty = (it: unknown): boolean =>
  it instanceof Object ? Object.values(it).every(isEmpty) : !it
/** Whether `it` has all the fields of `part`. Lists must match in length and order. */
const has = (it: unknown, part: unknown): boolean =>
  part instanceof Object && Object(it).length === Object(part).length
    ? Object.entries(part).every(([key, value]) => has(Object(it)[key], value))
    : it === part
const ids = (all: ReadonlyArray<{ _id: string }>) => all.map(({ _id }) => _id).toSorted()
const isSent = (part: object) => hooks.some((hook) => has(hook, part))

const invariants: Record<string, Sim.Invariant> = {
  *"a stranger sees nothing of an organisation"({ recent }) {
    for (const query of [
      Api.Team,
      Api.Inbox,
      Api.Counts,
      Api.Thread,
      Api.Suggestion,
      Api.Search,
      Api.Download
    ])
      for (const { before, payload, result, user } of recent(query))
        if (!isEmpty(result) && !(yield* before(roleAt(payload, user!.id)))) return query._tag
    for (const { before, payload, result, user } of recent(Api.Viewers))
      if (!isEmpty(result) && !(yield* before(roleAt({ ticketId: payload.room }, user!.id))))
        return "Viewers"
  },
  *"owners manage, and agents work on tickets"({ recent }) {
    for (const call of [Api.Invite, Api.SetRole, Api.Remove, Api.SetWebhook])
      for (const { before, payload, user } of recent(call))
        if ((yield* before(roleAt(payload, user!.id))) !== "owner") return call._tag
    for (const call of [
      Api.OpenTicket,
      Api.SetStatus,
      Api.Assign,
      Api.AddComment,
      Api.Suggest,
      Api.SendFile
    ])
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
  *"a change to an organisation is stored"({ recent }) {
    for (const { payload, result } of recent(Api.CreateOrg))
      if (!has(yield* db(Orgs).getOrFail(result), payload)) return "CreateOrg"
    for (const { payload } of recent(Api.Invite)) {
      const { orgId, email, role } = { ...payload, email: payload.email.toLowerCase() }
      if (!(yield* db(Invitations).count({ orgId, email, role }))) return "Invite"
      if (yield* db(Members).count({ orgId, email })) return "a member is invited"
    }
    for (const { payload: it } of recent(Api.SetRole))
      if ((yield* db(Members).getOrFail(it.memberId)).role !== it.role) return "SetRole"
    for (const { payload: it } of recent(Api.Remove))
      if (yield* db(Members).count({ _id: it.memberId })) return "Remove"
    for (const { payload: it, result } of recent(Api.SetWebhook))
      if (!has(yield* db(Orgs).getOrFail(it.orgId), { ...result, url: it.url })) return "SetWebhook"
  },
  *"a change to a ticket is stored"({ calls, recent }) {
    for (const { payload, result } of recent(Api.OpenTicket)) {
      const fresh = { ...payload, number: result.number, status: "open", assignee: null }
      if (!has(yield* db(Tickets).getOrFail(result.ticketId), fresh)) return "OpenTicket"
    }
    for (const { payload: it } of recent(Api.SetStatus))
      if ((yield* db(Tickets).getOrFail(it.ticketId)).status !== it.status) return "SetStatus"
    for (const { payload: it } of recent(Api.Assign))
      if ((yield* db(Tickets).getOrFail(it.ticketId)).assignee !== it.userId) return "Assign"
    for (const { before, payload, user } of recent(Api.AddComment)) {
      const { comments } = yield* before(db(Tickets).getOrFail(payload.ticketId))
      const next = { ...payload, number: comments + 1, author: Object(user).name }
      if ((yield* db(Comments).count(next)) !== 1) return "AddComment"
    }
    if (calls(Api.Inbound).length > 0) return "Inbound has accepted a drawn signature"
  },
  *"a member sees what is stored"({ recent }) {
    for (const { before, result, user } of recent(Api.Home)) {
      const seats = yield* before(db(Members).find({ filter: { userId: user!.id } }))
      const mine = db(Invitations).find({ filter: { email: Object(user).email }, limit: 20 })
      if (!has(ids(result.seats), ids(seats))) return "the seats"
      if (!has(ids(result.invitations), ids(yield* before(mine)))) return "the invitations"
    }
    for (const { before, payload: filter, result, user } of recent(Api.Team))
      if (yield* before(roleAt(filter, user!.id)))
        if (!has(ids(result), ids(yield* before(db(Members).find({ filter }))))) return "Team"
    for (const { before, payload, result, user } of recent(Api.Counts))
      for (const status of (yield* before(roleAt(payload, user!.id))) ? Api.Status.literals : [])
        if (result[status] !== (yield* before(db(Tickets).count({ ...payload, status }))))
          return "Counts"
    for (const { before, payload, result, user } of recent(Api.Inbox)) {
      if (!(yield* before(roleAt(payload, user!.id)))) continue
      const { cursor, ...filter } = payload
      const all = yield* before(db(Tickets).find({ filter, sort: [["number", -1]] }))
      const from = cursor ? all.findIndex(({ _id }) => _id === result.documents[0]?._id) : 0
      const rows = from < 0 ? [] : all.slice(from, from + 10).map(({ _id }) => ({ _id }))
      if (!has(result.documents, rows)) return "Inbox"
    }
    for (const { before, payload: filter, result } of recent(Api.Thread)) {
      const all = yield* before(db(Comments).find({ filter, sort: [["number", 1]] }))
      if (result.ticket._id !== filter.ticketId || !has(all, result.comments)) return "Thread"
    }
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
  },
  *"a suggestion ends as the model's reply to its ticket"({ recent }) {
    for (const { payload } of recent(Api.Suggest))
      if (!(yield* db(Suggestions).getOrFail(payload.ticketId)).done) return "it does not end"
    for (const { before, payload, result } of recent(Api.Suggestion)) {
      const stored = yield* before(db(Suggestions).getOrFail(payload.ticketId))
      if (stored.done && !has(stored, result)) return "another is shown"
    }
    for (const { _id, orgId, text } of yield* db(Suggestions).find({ filter: { done: true } })) {
      const ticket = yield* db(Tickets).getOrFail(_id)
      const body = new TextDecoder().decode(Buffer.from(ticket.body)) // As HTTP carries it.
      if (orgId !== ticket.orgId || text !== `Re: ${body}`) return false
    }
  },
  *"a webhook reports each event, signed"({ recent }) {
    for (const event of [
      ...recent(Api.OpenTicket).map(({ result }) => ({ ...result, event: "opened" })),
      ...recent(Api.SetStatus).map(({ payload }) => ({ ...payload, event: "status" }))
    ]) {
      const { orgId } = yield* db(Tickets).getOrFail(event.ticketId)
      const { url } = yield* db(Orgs).getOrFail(orgId)
      if (url && !isSent({ ...event, url: new URL(url).href })) return `no ${event.event}`
    }
    for (const { event, raw, signature, status, ticketId } of hooks) {
      const { orgId, escalated } = yield* db(Tickets).getOrFail(ticketId)
      const { secret } = yield* db(Orgs).getOrFail(orgId)
      if (signature !== createHmac("sha256", secret).update(raw).digest("hex")) return "unsigned"
      if (event !== "status" && status !== "open") return `${event}, but ${status}`
      if (event === "opened" && escalated !== isSent({ ticketId, event: "escalated" })) return false
    }
  }
}

export const options = { invariants, coverageMin: 0.9, setup, fetch }
