/**
 * Keeps one membership for each user of an organisation, and an owner for it (AC42, AC43).
 *
 * The plugin checks first and writes later, so each check is repeated in the transaction of its write. No hook runs
 * there. A unique index would keep a cloud that has duplicates from starting.
 */
import type { BetterAuthPlugin } from "better-auth"
import type { DBAdapter, DBTransactionAdapter, Where } from "better-auth/adapters"
import { APIError } from "better-auth/api"
import * as Record from "effect/Record"
import { AsyncLocalStorage } from "node:async_hooks"

interface Member {
  readonly id: string
  readonly organizationId: string
  readonly userId: string
  readonly role: string
}

interface Route {
  readonly name: string
  readonly ownerRole: string
  /** The write that marks the invitation as accepted, until its transaction begins. */
  acceptance?: Parameters<DBAdapter["incrementOne"]>[0] | undefined
}

const routes = new AsyncLocalStorage<Route>()

const watched = ["acceptInvitation", "leaveOrganization", "removeMember", "updateMemberRole"]

/** Tells the adapter for which route it works. A program's own writes may leave an organisation without an owner. */
export const withKnownRoutes = (plugin: BetterAuthPlugin): BetterAuthPlugin => {
  if (plugin.id !== "organization") return plugin
  const ownerRole = plugin.options?.["creatorRole"] || "owner"
  const endpoints = Record.map(plugin.endpoints ?? {}, (endpoint, name) => {
    const run = (input: never) => routes.run({ name, ownerRole }, endpoint, input)
    return watched.includes(name) ? Object.assign(run, endpoint) : endpoint
  })
  return { ...plugin, endpoints }
}

/** `committed` reads outside of any transaction. */
export const guard = (adapter: DBAdapter, committed = adapter): DBAdapter => ({
  ...adapter,
  create: (input) =>
    input.model === "member"
      ? adapter.transaction(async (tx) => {
          if ((await membershipsOf(tx, input.data as never)).length > 0) throw refused("isMember")
          return tx.create(input)
        })
      : adapter.create(input),
  update: (input) => {
    const { role } = input.update
    return input.model === "member" && role !== undefined && isIn("updateMemberRole")
      ? adapter.transaction((tx) =>
          prepareChange(tx, committed, input.where, String(role)).then(() => tx.update(input))
        )
      : adapter.update(input)
  },
  delete: (input) =>
    input.model === "member" && (isIn("leaveOrganization") || isIn("removeMember"))
      ? adapter.transaction((tx) =>
          prepareChange(tx, committed, input.where).then(() => tx.delete(input))
        )
      : adapter.delete(input),
  // The route marks the invitation, adds the member in a transaction, and after a failure takes the mark back.
  incrementOne: async (input) => {
    const { model, set, where } = input
    const isMark = model === "invitation" && adapter === committed && isIn("acceptInvitation")
    if (isMark && set?.["status"] === "pending") return null
    if (!isMark || set?.["status"] !== "accepted") return adapter.incrementOne(input)
    const invitation = await adapter.findOne<any>({ model, where })
    if (invitation) routes.getStore()!.acceptance = input
    return invitation && { ...invitation, ...set }
  },
  transaction: (body) => {
    const route = routes.getStore()
    const acceptance = route?.acceptance
    if (route) route.acceptance = undefined
    return adapter.transaction(async (tx) => {
      if (acceptance && !(await tx.incrementOne(acceptance))) throw refused("noInvitation")
      return body(guard(tx as DBAdapter, committed))
    })
  }
})

const isIn = (name: string) => routes.getStore()?.name === name

const membershipsOf = (tx: DBTransactionAdapter, { organizationId, userId }: Member) =>
  findAll(tx, [
    { field: "userId", value: userId ?? null },
    { field: "organizationId", value: organizationId ?? null }
  ])

const findAll = (adapter: DBTransactionAdapter, where: Array<Where>) =>
  adapter.findMany<Member>({ model: "member", where, limit: Infinity })

/** Before a member gets `role`, or is removed: refuses that for the last owner, and deletes the member's duplicates. */
const prepareChange = async (
  tx: DBTransactionAdapter,
  committed: DBAdapter,
  where: Array<Where>,
  role = ""
) => {
  const { ownerRole } = routes.getStore()!
  const isOwner = (each: { readonly role: string }) =>
    each.role.split(",").some((name) => name.trim() === ownerRole)
  const member = await tx.findOne<Member>({ model: "member", where })
  if (member === null) return
  const own = await membershipsOf(tx, member)
  if (own.some(isOwner) && !isOwner({ role })) {
    // A transaction may not search that many members, so it only confirms the result.
    const candidates = await findAll(committed, [
      { field: "organizationId", value: member.organizationId },
      { field: "userId", operator: "ne", value: member.userId },
      { field: "role", operator: "contains", value: ownerRole }
    ])
    const others = await findAll(tx, among(candidates.filter(isOwner).slice(0, 100)))
    if (!others.some(isOwner)) throw refused(role ? "noOwner" : "onlyOwner")
  }
  const duplicates = own.filter(({ id }) => id !== member.id)
  if (duplicates.length > 0) await tx.deleteMany({ model: "member", where: among(duplicates) })
}

const among = (members: ReadonlyArray<Member>): Array<Where> => [
  { field: "id", operator: "in", value: members.map(({ id }) => id) }
]

/** As the plugin words them. */
const reasons = {
  isMember: "User is already a member of this organization",
  noInvitation: "Invitation not found",
  noOwner: "You cannot leave the organization without an owner",
  onlyOwner: "You cannot leave the organization as the only owner"
}

const refused = (reason: keyof typeof reasons) => {
  const message = reasons[reason]
  return new APIError("BAD_REQUEST", { code: message.toUpperCase().replaceAll(" ", "_"), message })
}
