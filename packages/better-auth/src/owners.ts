/** Defines the owner that an organisation with members must keep (AC45). */
import type * as Collection from "@distri/database/collection/Collection"
import type { BetterAuthOptions } from "better-auth"

/** Undefined without the plugin `organization`. */
export const ownerRoleOf = ({ plugins = [] }: BetterAuthOptions): string | undefined => {
  const plugin = plugins.find(({ id }) => id === "organization")
  return plugin && (plugin.options?.["creatorRole"] || "owner")
}

export const hasRole =
  (name: string) =>
  ({ role }: { readonly role: string }) =>
    role.split(",").some((each) => each.trim() === name)

export const requiredOwner = (ownerRole: string): Collection.Any["requiredMember"] => ({
  groupBy: "organizationId",
  matches: ({ role }) => hasRole(ownerRole)({ role: String(role) }),
  candidates: { role: { $contains: ownerRole } },
  explain: (id) =>
    `the organisation "${id}" would have members but no owner; first give one of them the role "${ownerRole}", or delete the organisation`
})
