/**
 * Keeps a partial restore from undoing a revocation (BK20).
 *
 * Nothing records why a membership or a key is gone, and any plugin may add a model that grants access. So the
 * collections of the accounts stay as they are, with the few exceptions below.
 */
import type { Document } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { streamDocuments } from "../db/Arguments.ts"
import { type Checked, idsOf } from "../db/dataPath.ts"
import { note } from "../terminal/Output.ts"
import { failCommand, type UserError } from "../terminal/Program.ts"

export const users = "auth-user"
export const members = "auth-member"
const organizations = "auth-organization"

export const grantsAccess = (collection: string) =>
  collection.startsWith("auth-") && collection !== organizations && collection !== "auth-team"

/** See `plan.ts`. */
interface Plan extends Record<"changed" | "missing" | "newer" | "withheld", Set<string>> {
  readonly source: { readonly documents: Stream.Stream<Document, UserError> }
}
type Plans = ReadonlyMap<string, Plan>

/** A deleted user comes back, without credentials, if the command `namesUsers`. */
export const withhold = Effect.fnUntraced(function* (
  checked: Checked,
  plans: Plans,
  namesUsers: boolean
) {
  if (!plans.has(users)) return
  const returning = new Set(namesUsers ? plans.get(users)!.missing : [])
  const allowed = new Map([
    [users, returning],
    [members, yield* findOwners(checked, plans, returning)]
  ])
  for (const [name, { changed, missing, newer, withheld }] of plans)
    // Without its newer members, an organisation might have no owner.
    for (const ids of grantsAccess(name) ? [missing, changed, newer] : [])
      for (const id of ids) {
        if (allowed.get(name)?.has(id)) continue
        ids.delete(id)
        withheld.add(id)
      }
})

const rolesOf = ({ role }: Document) => String(role).split(/\s*,\s*/)

/** The owners' memberships of the organisations without a member: deleted ones, and those of an interrupted restore. */
const findOwners = Effect.fnUntraced(function* (
  checked: Checked,
  plans: Plans,
  returning: ReadonlySet<string>
) {
  const [plan, found] = [plans.get(members), new Set<string>()]
  if (plan === undefined || plan.missing.size === 0) return found
  const all = yield* Stream.runCollect(plan.source.documents)
  const ownerRole = ownerRoleIn(all)
  const owners = all.filter((it) => plan.missing.has(it._id) && rolesOf(it).includes(ownerRole))
  const groups = Arr.groupBy(owners, (each) => String(each["organizationId"]))
  for (const [organizationId, group] of Object.entries(groups)) {
    if ((yield* idsOf(checked, members, { organizationId })).length > 0) continue
    const $in = group.map(({ userId }) => String(userId))
    const existing = yield* idsOf(checked, users, { _id: { $in } })
    const able = group.filter((_, at) => existing.includes($in[at]!) || returning.has($in[at]!))
    if (able.length === 0 && plans.get(organizations)?.missing.has(organizationId))
      return yield* failCommand(
        `the organisation ${organizationId} would have no owner, because the user ${$in[0]} is deleted; first restore that user with --collection ${users} --filter '{"_id":"${$in[0]}"}'`
      )
    for (const { _id } of able) found.add(_id)
    if (able.length > 0)
      yield* note(
        `the organisation ${organizationId} gets back the owners that it has in the backup, even if they were removed later: ${able.map(({ userId }) => userId).join(", ")}`
      )
  }
  return found
})

/** What a restore does to the memberships. */
interface MemberChanges {
  readonly restored: Stream.Stream<Document, UserError>
  readonly isDeleted: (id: string) => boolean
  /** Whether a stored membership wins over a restored one. */
  readonly keeps: boolean
}

/** Checks the final state of a restore, because the nodes must accept its intermediate states (AC45). */
export const refuseOwnerless = Effect.fnUntraced(function* ({
  isDeleted,
  keeps,
  restored
}: MemberChanges) {
  const before = (yield* streamDocuments({ collection: members, filter: {} }, Infinity, {}).pipe(
    Stream.catchTag("CollectionNotFound", () => Stream.empty),
    Stream.runCollect
  )) as Array<Document>
  if (before.length === 0) return
  const after = new Map(before.filter(({ _id }) => !isDeleted(_id)).map((it) => [it._id, it]))
  for (const member of yield* Stream.runCollect(restored))
    if (!keeps || !after.has(member._id)) after.set(member._id, member)
  const ownerRole = ownerRoleIn(before)
  const ownedIn = (all: Iterable<Document>) =>
    new Set(
      [...all].filter((it) => rolesOf(it).includes(ownerRole)).map((it) => it["organizationId"])
    )
  const [wasOwned, isOwned] = [ownedIn(before), ownedIn(after.values())]
  for (const { organizationId: id } of after.values())
    if (wasOwned.has(id) && !isOwned.has(id))
      return yield* failCommand(
        `the organisation "${String(id)}" would have members but no owner, so nothing was restored; also restore its owner's document of ${members}, or skip this check with --unchecked`
      )
})

/** The option `creatorRole` is not in a backup. Unless it is the default, it is a role that most organisations begin with. */
const ownerRoleIn = (all: ReadonlyArray<Document>): string => {
  if (all.some((each) => rolesOf(each).includes("owner"))) return "owner"
  const latestFirst = all.toSorted((a, b) => Number(b["createdAt"]) - Number(a["createdAt"]))
  const firstRoles = new Map(latestFirst.map((each) => [each["organizationId"], rolesOf(each)[0]!]))
  const groups = Object.values(Arr.groupBy(firstRoles.values(), (role) => role))
  return groups.toSorted((a, b) => b.length - a.length)[0]![0]
}
