/**
 * Keeps one membership for each user of an organisation, and an owner for it (AC42, AC43, AC45).
 *
 * The plugin checks first and writes later, so each check is repeated in the transaction of its write. No hook runs
 * there. A unique index would keep a cloud that has duplicates from starting.
 */
import type { BetterAuthOptions, BetterAuthPlugin } from "better-auth"
import type { DBAdapter, DBTransactionAdapter, Where } from "better-auth/adapters"
import { APIError } from "better-auth/api"
import * as Arrays from "effect/Array"
import * as Record from "effect/Record"
import { AsyncLocalStorage } from "node:async_hooks"
import { hasRole, ownerRoleOf } from "./owners.ts"

interface Member {
  readonly id: string
  readonly organizationId: string
  readonly userId: string
  readonly role: string
}

interface Route {
  readonly name: string
  /** The write that marks the invitation as accepted, until its transaction begins. */
  acceptance?: Parameters<DBAdapter["incrementOne"]>[0] | undefined
}

const routes = new AsyncLocalStorage<Route>()

const watched = ["acceptInvitation", "leaveOrganization", "removeMember", "updateMemberRole"]

/** Tells the adapter for which route it works. The data path checks other writes, without the plugin's error codes. */
export const withKnownRoutes = (plugin: BetterAuthPlugin): BetterAuthPlugin => {
  if (plugin.id !== "organization") return plugin
  const endpoints = Record.map(plugin.endpoints ?? {}, (endpoint, name) => {
    const run = (input: never) => routes.run({ name }, endpoint, input)
    return watched.includes(name) ? Object.assign(run, endpoint) : endpoint
  })
  return { ...plugin, endpoints }
}

interface Context {
  /** Reads outside of any transaction. */
  readonly committed: DBAdapter
  readonly ownerRole: string
}

export const guard = (committed: DBAdapter, options: BetterAuthOptions): DBAdapter => {
  const ownerRole = ownerRoleOf(options)
  return ownerRole ? guarded(committed, { committed, ownerRole }) : committed
}

const guarded = (adapter: DBAdapter, context: Context): DBAdapter => ({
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
          prepareChange(tx, context, input.where, String(role)).then(() => tx.update(input))
        )
      : adapter.update(input)
  },
  delete: (input) =>
    input.model === "member" && (isIn("leaveOrganization") || isIn("removeMember"))
      ? adapter.transaction((tx) =>
          prepareChange(tx, context, input.where).then(() => tx.delete(input))
        )
      : keepingOwners(adapter, context, input, (tx) => tx.delete(input)),
  deleteMany: (input) => keepingOwners(adapter, context, input, (tx) => tx.deleteMany(input)),
  // The route marks the invitation, adds the member in a transaction, and after a failure takes the mark back.
  incrementOne: async (input) => {
    const { model, set, where } = input
    const isMark =
      model === "invitation" && adapter === context.committed && isIn("acceptInvitation")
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
      return body(guarded(tx as DBAdapter, context))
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
  context: Context,
  where: Array<Where>,
  role = ""
) => {
  const isOwner = hasRole(context.ownerRole)
  const member = await tx.findOne<Member>({ model: "member", where })
  if (member === null) return
  const own = await membershipsOf(tx, member)
  const others = fellowsOf(member, [member.userId])
  if (own.some(isOwner) && !isOwner({ role }) && !(await hasOwner(tx, context, others)))
    throw refused(role ? "noOwner" : "onlyOwner")
  const duplicates = own.filter(({ id }) => id !== member.id)
  if (duplicates.length > 0) await tx.deleteMany({ model: "member", where: among(duplicates) })
}

/** Deletes, unless that takes the last owner from members who stay. A user who is alone in an organisation may go. */
const keepingOwners = async <A>(
  adapter: DBAdapter,
  context: Context,
  { model, where }: Parameters<DBAdapter["deleteMany"]>[0],
  remove: (tx: DBTransactionAdapter) => Promise<A>
) => {
  if (model !== "user" || where.length === 0) return remove(adapter)
  const { committed, ownerRole } = context
  const users = await committed.findMany<{ id: string }>({ model, where, limit: Infinity })
  const userIds = users.map(({ id }) => id)
  return adapter.transaction(async (tx) => {
    for (const value of Arrays.chunksOf(userIds, 1000)) {
      const memberships = await findAll(tx, [
        { field: "userId", operator: "in", value },
        mayHaveRole(ownerRole)
      ])
      for (const member of memberships.filter(hasRole(ownerRole))) {
        const others = fellowsOf(member, userIds)
        if (await hasOwner(tx, context, others)) continue
        if (await tx.findOne({ model: "member", where: others })) throw stillOwner(member)
      }
    }
    return remove(tx)
  })
}

const mayHaveRole = (value: string): Where => ({ field: "role", operator: "contains", value })

const fellowsOf = ({ organizationId }: Member, leaving: Array<string>): Array<Where> => [
  { field: "organizationId", value: organizationId },
  { field: "userId", operator: "not_in", value: leaving }
]

/** A transaction may not search that many members, so it only confirms the result. */
const hasOwner = async (
  tx: DBTransactionAdapter,
  { committed, ownerRole }: Context,
  members: Array<Where>
) => {
  const isOwner = hasRole(ownerRole)
  const candidates = await findAll(committed, [...members, mayHaveRole(ownerRole)])
  return (await findAll(tx, among(candidates.filter(isOwner).slice(0, 100)))).some(isOwner)
}

const stillOwner = ({ organizationId }: Member) =>
  new APIError("BAD_REQUEST", {
    code: "USER_IS_THE_ONLY_OWNER",
    organizationId,
    message:
      "The account is the only owner of an organization with other members. Make one of them an owner, or delete the organization first"
  })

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
