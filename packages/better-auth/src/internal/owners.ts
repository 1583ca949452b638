/** Keeps an operator's edit from taking the last owner from the members of an organisation (AC45). */
import type * as Collection from "@distri/core/database/collection/Collection"
import { DbRead } from "@distri/core/functions/DbRead"
import type { Fields } from "@distri/store/value/Value"
import type { BetterAuthOptions } from "better-auth"
import * as Effect from "effect/Effect"

/** Undefined without the plugin `organization`. */
export const ownerRoleOf = ({ plugins = [] }: BetterAuthOptions): string | undefined => {
  const plugin = plugins.find(({ id }) => id === "organization")
  return plugin && (plugin.options?.["creatorRole"] || "owner")
}

export const hasRole =
  (name: string) =>
  ({ role }: { readonly role: string }) =>
    role.split(",").some((each) => each.trim() === name)

/** The `guardEdit` of the collection whose ids a membership has at `key`. */
export const makeGuard = (members: Collection.Any, ownerRole: string, key: "_id" | "userId") =>
  Effect.fnUntraced(function* (ids: ReadonlyArray<string>, isDelete: boolean) {
    if (key === "userId" && !isDelete) return Effect.undefined
    const [{ find }, { collection }] = [yield* DbRead, members]
    const ownedBy = (filter: Fields) =>
      Effect.map(
        find(members, { collection, filter: { ...filter, role: { $contains: ownerRole } } }),
        (found) =>
          found
            .filter(({ document }) => hasRole(ownerRole)({ role: String(document["role"]) }))
            .map(({ document }) => String(document["organizationId"]))
      )
    const staying = ($in: ReadonlyArray<string>): Fields => ({
      organizationId: { $in },
      ...(isDelete && { [key]: { $nin: ids } })
    })
    const owned = yield* ownedBy({ [key]: { $in: ids } })
    return Effect.gen(function* () {
      const kept = new Set(owned.length === 0 ? [] : yield* ownedBy(staying(owned)))
      const lost = owned.filter((id) => !kept.has(id))
      if (lost.length === 0) return undefined
      const [left] = yield* find(members, { collection, filter: staying(lost), limit: 1 })
      return (
        left &&
        `the organisation "${String(left.document["organizationId"])}" would have members but no owner; first give one of them the role "${ownerRole}", or delete the organisation`
      )
    })
  })
