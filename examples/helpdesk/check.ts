/** What must hold whatever the users do. `distri check` draws their calls. */
import { type CloudNodeOptions, db } from "distri"
import type { Sim } from "distri/simulation"
import { ConfigProvider, DateTime, Effect, Layer } from "effect"
import { createHmac } from "node:crypto"
import * as Api from "./api.ts"
import { app as helpdesk } from "./app.ts"
import { Comments, Invitations, Members, Orgs, Suggestions, Tickets } from "./model.ts"

const config = ConfigProvider.layer(ConfigProvider.fromUnknown({ MODEL_URL: "https://model.test" }))

/** A node of the help desk that knows a model. */
export const app = (options: CloudNodeOptions) => helpdesk.node(options).pipe(Layer.provide(config))

/** The webhooks that have been sent: the fields of each body, with its URL, text and signature. */
const hooks: Array<Record<string, string> & { ticketId: string; raw: string }> = []

/** Each run starts without any. */
const setup = Effect.sync(() => hooks.splice(0))

/** The outside world: a model that echoes, and the receiver of webhooks. */
const fetch = async (request: Request) => {
  const { url, headers } = request
  const raw = await request.text()
  if (headers.has("x-delivery"))
    hooks.push({ ...JSON.parse(raw), url, raw, signature: headers.get("x-signature") })
  return new Response(`Re: ${raw}`)
}

/** The user's role in an organisation. A stranger has none. */
const roleAt = Effect.fnUntraced(function* ({ orgId }: { orgId: string }, userId: string) {
  const [seat] = yield* db(Members).find({ filter: { orgId, userId } })
  return seat?.role
})

/** Whether `whole` has all the fields of `part`. Lists must match in length and order. */
const has = (whole: unknown, part: unknown): boolean =>
  part instanceof Object && Object(whole).length === Object(part).length
    ? Object.entries(part).every(([key, value]) => has(Object(whole)[key], value))
    : whole === part

const ids = (all: ReadonlyArray<{ _id: string }>) => all.map(({ _id }) => _id).toSorted()

const isSent = (part: object) => hooks.some((hook) => has(hook, part))

/** An invariant fails by returning `false`, or a text that says what is wrong. `before` reads as before the call. */
const invariants: Record<string, Sim.Invariant> = {
  *"an invitation gives its role to its addressee, once"({ recent, users }) {
    for (const { before, payload, user } of recent(Api.Accept)) {
      const { orgId, email, role } = yield* before(db(Invitations).getOrFail(payload.invitationId))
      const addressee = users.find((one) => one["email"] === email)
      if (addressee?.id !== user!.id) return "another user"
      if ((yield* roleAt({ orgId }, user!.id)) !== role) return "another role"
      if ((yield* db(Invitations).count({ email, orgId })) > 0) return "it is still there"
    }
  },

  *"a change to an organisation is stored"({ recent }) {
    for (const { payload, result: orgId } of recent(Api.CreateOrg)) {
      const org = yield* db(Orgs).getOrFail(orgId)
      if (!has(org, payload)) return "CreateOrg"
    }
    for (const { payload } of recent(Api.Invite)) {
      const { orgId, role } = payload
      const email = payload.email.toLowerCase()
      if ((yield* db(Invitations).count({ orgId, email, role })) === 0) return "Invite"
      if ((yield* db(Members).count({ orgId, email })) > 0) return "a member is invited"
    }
    for (const { payload } of recent(Api.SetRole)) {
      const member = yield* db(Members).getOrFail(payload.memberId)
      if (member.role !== payload.role) return "SetRole"
    }
    for (const { payload } of recent(Api.Remove)) {
      if ((yield* db(Members).count({ _id: payload.memberId })) > 0) return "Remove"
    }
    for (const { payload, result } of recent(Api.SetWebhook)) {
      const org = yield* db(Orgs).getOrFail(payload.orgId)
      if (org.url !== payload.url || org.secret !== result.secret) return "SetWebhook"
    }
  },

  *"a change to a ticket is stored"({ calls, recent }) {
    for (const { payload, result } of recent(Api.OpenTicket)) {
      const ticket = yield* db(Tickets).getOrFail(result.ticketId)
      const expected = { ...payload, number: result.number, status: "open", assignee: null }
      if (!has(ticket, expected)) return "OpenTicket"
    }
    for (const { payload } of recent(Api.SetStatus)) {
      const ticket = yield* db(Tickets).getOrFail(payload.ticketId)
      if (ticket.status !== payload.status) return "SetStatus"
    }
    for (const { payload } of recent(Api.Assign)) {
      const ticket = yield* db(Tickets).getOrFail(payload.ticketId)
      if (ticket.assignee !== payload.userId) return "Assign"
    }
    for (const { before, payload, user } of recent(Api.AddComment)) {
      const ticket = yield* before(db(Tickets).getOrFail(payload.ticketId))
      const expected = { ...payload, number: ticket.comments + 1, author: Object(user).name }
      if ((yield* db(Comments).count(expected)) !== 1) return "AddComment"
    }
    if (calls(Api.Inbound).length > 0) return "Inbound has accepted a drawn signature"
  },

  *"a member sees what is stored"({ recent }) {
    for (const { before, result, user } of recent(Api.Home)) {
      const seats = yield* before(db(Members).find({ filter: { userId: user!.id } }))
      if (!has(ids(result.seats), ids(seats))) return "the seats"
      const { email } = Object(user)
      const invitations = yield* before(db(Invitations).find({ filter: { email }, limit: 20 }))
      if (!has(ids(result.invitations), ids(invitations))) return "the invitations"
    }
    for (const { before, payload, result, user } of recent(Api.Team)) {
      const role = yield* before(roleAt(payload, user!.id))
      if (role === undefined) continue
      const members = yield* before(db(Members).find({ filter: { orgId: payload.orgId } }))
      if (!has(ids(result), ids(members))) return "Team"
    }
    for (const { before, payload, result, user } of recent(Api.Counts)) {
      const role = yield* before(roleAt(payload, user!.id))
      if (role === undefined) continue
      for (const status of Api.Status.literals) {
        const count = yield* before(db(Tickets).count({ orgId: payload.orgId, status }))
        if (result[status] !== count) return "Counts"
      }
    }
    for (const { before, payload, result, user } of recent(Api.Inbox)) {
      const role = yield* before(roleAt(payload, user!.id))
      if (role === undefined) continue
      const { cursor, ...filter } = payload
      const all = yield* before(db(Tickets).find({ filter, sort: [["number", -1]] }))
      const from = cursor ? all.findIndex(({ _id }) => _id === result.documents[0]?._id) : 0
      const rows = from < 0 ? [] : all.slice(from, from + 10).map(({ _id }) => ({ _id }))
      if (!has(result.documents, rows)) return "Inbox"
    }
    for (const { before, payload, result } of recent(Api.Thread)) {
      const { ticketId } = payload
      const all = yield* before(db(Comments).find({ filter: { ticketId }, sort: [["number", 1]] }))
      if (result.ticket._id !== ticketId || !has(all, result.comments)) return "Thread"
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
      if (assignee === null) continue
      const role = yield* roleAt({ orgId }, assignee)
      if (role === undefined) return "no member"
    }
  },

  *"a ticket is escalated exactly if it has waited too long"({ calls }) {
    // A ticket that was not open at its deadline is not escalated, even if it is open again.
    const moved = calls(Api.SetStatus).map(({ payload }) => payload.ticketId)
    for (const { _id, orgId, createdAt, escalated, status } of yield* db(Tickets).find({})) {
      const [firstComment] = yield* db(Comments).find({ filter: { ticketId: _id, number: 1 } })
      const waitedUntilMs = firstComment?.at.getTime() ?? DateTime.nowUnsafe().epochMilliseconds
      const { slaSeconds } = yield* db(Orgs).getOrFail(orgId)
      const isLate = waitedUntilMs - createdAt.getTime() >= slaSeconds * 1000
      const isWaiting = firstComment === undefined && status === "open" && !moved.includes(_id)
      if (escalated && !isLate) return "too early"
      if (!escalated && isLate && isWaiting) return "it still waits"
    }
  },

  *"a suggestion ends as the model's reply to its ticket"({ recent }) {
    for (const { payload } of recent(Api.Suggest)) {
      const stored = yield* db(Suggestions).getOrFail(payload.ticketId)
      if (!stored.done) return "it does not end"
    }
    for (const { before, payload, result } of recent(Api.Suggestion)) {
      const stored = yield* before(db(Suggestions).getOrFail(payload.ticketId))
      if (stored.done && !has(stored, result)) return "another is shown"
    }
    for (const { _id, orgId, text } of yield* db(Suggestions).find({ filter: { done: true } })) {
      const ticket = yield* db(Tickets).getOrFail(_id)
      const body = new TextDecoder().decode(Buffer.from(ticket.body)) // As HTTP carries it.
      if (orgId !== ticket.orgId) return "another organisation"
      if (text !== `Re: ${body}`) return "another text"
    }
  },

  *"a webhook reports each event, signed"({ recent }) {
    const opened = recent(Api.OpenTicket).map(({ result }) => ({ ...result, event: "opened" }))
    const moved = recent(Api.SetStatus).map(({ payload }) => ({ ...payload, event: "status" }))
    for (const expected of [...opened, ...moved]) {
      const { orgId } = yield* db(Tickets).getOrFail(expected.ticketId)
      const { url } = yield* db(Orgs).getOrFail(orgId)
      if (url && !isSent({ ...expected, url: new URL(url).href })) return `no ${expected.event}`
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

/** The check knows the rules. Only who accepts an invitation gets past them, and has no role before that. */
const exposures = { Accept: { adds: ["members"], deletes: ["invitations"] } }

export const options = { invariants, exposures, coverageMin: 0.9, setup, fetch }
