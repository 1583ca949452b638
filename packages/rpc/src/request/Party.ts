/**
 * Says whose a request is, so that limits and queues can be shared fairly. A *party* is a user, or the address of a
 * visitor who has not logged in. A request without one, such as that of a batch program, has no share to keep to.
 */
import type { Principal } from "./Access.ts"
import type { Claims } from "./Claims.ts"

/** `user ID` or `address IP`. A wire format. */
export type Party = string

/** Names the party of a subscription that has no user. A wire format. */
export const header = "distri-party"

/** The headers of a subscription as its middleware sees them. */
export const without = (headers: Claims["headers"]): Claims["headers"] => {
  if (headers?.[header] === undefined) return headers
  const { [header]: _, ...others } = headers
  return others
}

const lengthMax = 256

export const ofUser = (id: string): Party => `user ${id}`.slice(0, lengthMax)

export const ofAddress = (address: string): Party => `address ${address}`

/**
 * The party that a request or a subscription names. A caller without a key can name none. Those of a client key are
 * its own, so that it cannot use up the share of another's user.
 */
export const of = (
  { headers, party, user }: Claims & { readonly party?: Party | undefined },
  { identity, isLocal }: Principal
): Party | undefined => {
  const named = (party ?? (user === undefined ? headers?.[header] : inJson(user)))?.slice(
    0,
    lengthMax
  )
  if (named === undefined || isLocal || identity._tag === "Node" || identity._tag === "Cloud")
    return named
  return identity._tag === "Client" ? `${named} of the key ${identity.name}` : undefined
}

/** The user is checked later, and a bad one is refused there. */
const inJson = (user: string): Party | undefined => {
  try {
    const { id } = JSON.parse(user)
    return typeof id === "string" ? ofUser(id) : undefined
  } catch {
    return undefined
  }
}
