/**
 * The errors of peer operations, in addition to the `CallError`s that any call can fail with.
 *
 * A peer enrols (joins a cloud) with an invite, a single-use token. An owner publishes resources (named
 * byte arrays) in the cloud's catalog. A view is one counted access to a resource.
 *
 * Services return many of these errors, so their tags and fields are a wire format.
 */
import * as Schema from "effect/Schema"
import { sanitize } from "./pure/sanitize.ts"

/**
 * The string is not a valid invite for this cloud.
 *
 * @category errors
 */
export class InviteInvalid extends Schema.TaggedError<InviteInvalid>()("InviteInvalid", {}) {
  override get message() {
    return "this is not a valid invite: it was altered or truncated; copy the whole line that `distri invite` printed"
  }
}

/**
 * The invite has expired.
 *
 * @category errors
 */
export class InviteExpired extends Schema.TaggedError<InviteExpired>()("InviteExpired", {}) {
  override get message() {
    return "this invite has expired; ask for a new one"
  }
}

/**
 * A peer with another key has already used the invite.
 *
 * @category errors
 */
export class InviteUsed extends Schema.TaggedError<InviteUsed>()("InviteUsed", {}) {
  override get message() {
    return "another device has used this invite; if that was not yours, tell the operator of the cloud"
  }
}

/**
 * A peer with another key has enrolled under the name. Names are never reassigned.
 *
 * @category errors
 */
export class NameInUse extends Schema.TaggedError<NameInUse>()("NameInUse", {
  peer: Schema.String
}) {
  override get message() {
    return `the name ${this.peer} belongs to another key; ask for an invite with another name`
  }
}

/**
 * No peer with this id or name has enrolled.
 *
 * @category errors
 */
export class UnknownPeer extends Schema.TaggedError<UnknownPeer>()("UnknownPeer", {
  peer: Schema.String
}) {
  override get message() {
    return `no peer ${this.peer} has enrolled in this cloud; "distri peers" lists those that have`
  }
}

/**
 * A grant or a card lacks a valid signature of the expected peer.
 *
 * @category errors
 */
export class BadSignature extends Schema.TaggedError<BadSignature>()("BadSignature", {
  kind: Schema.String
}) {
  override get message() {
    return `this ${this.kind} lacks a valid signature of the expected peer: it was altered or replaced in transit`
  }
}

/**
 * The signature is valid, but is for another kind of statement (a card instead of a grant, or the reverse)
 * or another cloud.
 *
 * @category errors
 */
export class WrongKind extends Schema.TaggedError<WrongKind>()("WrongKind", {
  kind: Schema.String,
  cloud: Schema.String
}) {
  override get message() {
    return `the signed statement is not a ${this.kind} of the cloud ${this.cloud}`
  }
}

/**
 * The resource name is invalid. The message omits it, since it may contain terminal escape sequences.
 *
 * @category errors
 */
export class InvalidName extends Schema.TaggedError<InvalidName>()("InvalidName", {
  issue: Schema.String
}) {
  override get message() {
    return `invalid resource name: ${this.issue}`
  }
}

/**
 * The catalog has no such entry: the owner never published it, or has withdrawn it.
 *
 * @category errors
 */
export class NoSuchResource extends Schema.TaggedError<NoSuchResource>()("NoSuchResource", {
  resource: Schema.String
}) {
  override get message() {
    return `the owner does not publish "${this.resource}"; the catalog lists what is published`
  }
}

/**
 * The owner tried to deny a request for views that the viewer has not made.
 *
 * @category errors
 */
export class NoSuchRequest extends Schema.TaggedError<NoSuchRequest>()("NoSuchRequest", {
  resource: Schema.String
}) {
  override get message() {
    return `this viewer has not asked for "${this.resource}"; to end a grant, revoke it`
  }
}

/**
 * The grant does not exist, or the caller is not a party to it. The two cases look the same, so that the
 * error reveals nothing about the grants of other peers.
 *
 * @category errors
 */
export class NoSuchGrant extends Schema.TaggedError<NoSuchGrant>()("NoSuchGrant", {}) {
  override get message() {
    return "there is no such grant for this peer; a viewer has to ask the owner for views first"
  }
}

/**
 * The viewer has asked for views of a resource, but its grant for the same content still has some.
 *
 * @category errors
 */
export class AlreadyGranted extends Schema.TaggedError<AlreadyGranted>()("AlreadyGranted", {
  remaining: Schema.Natural
}) {
  override get message() {
    return `this resource is already granted (views left: ${this.remaining})`
  }
}

/**
 * All views of the grant are used.
 *
 * @category errors
 */
export class Exhausted extends Schema.TaggedError<Exhausted>()("Exhausted", {}) {
  override get message() {
    return "all views of this grant are used; the owner has to grant new ones"
  }
}

/**
 * The owner has ended the grant.
 *
 * @category errors
 */
export class Revoked extends Schema.TaggedError<Revoked>()("Revoked", {}) {
  override get message() {
    return "this grant is revoked; the owner has to make a new one"
  }
}

/**
 * The grant has expired.
 *
 * @category errors
 */
export class Expired extends Schema.TaggedError<Expired>()("Expired", {}) {
  override get message() {
    return "this grant has expired; the owner has to make a new one"
  }
}

/**
 * The owner has published different content under the name since the grant was made. No view is spent.
 *
 * @category errors
 */
export class ContentReplaced extends Schema.TaggedError<ContentReplaced>()("ContentReplaced", {
  resource: Schema.String
}) {
  override get message() {
    return `"${this.resource}" has changed since it was granted; the owner has to grant it again`
  }
}

/**
 * The owner's copy is missing, or two downloads of it both failed to match the hash in the grant. No view
 * is spent.
 *
 * @category errors
 */
export class ContentDamaged extends Schema.TaggedError<ContentDamaged>()("ContentDamaged", {
  resource: Schema.String
}) {
  override get message() {
    return `the owner's copy of "${this.resource}" is damaged or missing; the owner has to publish and grant it again`
  }
}

/**
 * Either the cloud cannot decrypt the grant's share, or the viewer cannot decrypt the resource with that
 * share. In the second case, one view has been spent.
 *
 * @category errors
 */
export class GrantUnusable extends Schema.TaggedError<GrantUnusable>()("GrantUnusable", {
  owner: Schema.String
}) {
  override get message() {
    return `the grant by ${this.owner} does not open the resource; ${this.owner} has to make a new one`
  }
}

/**
 * The peer has reached the `PeerLimits` maximum for `what`.
 *
 * @category errors
 */
export class PeerLimitReached extends Schema.TaggedError<PeerLimitReached>()("PeerLimitReached", {
  what: Schema.Literals(["resources", "open requests", "grants"]),
  max: Schema.Natural
}) {
  override get message() {
    const remedy = {
      resources: "withdraw some",
      "open requests": "wait for answers",
      grants: "wait until ended grants are deleted, after 30 days"
    }
    return `a peer may have ${this.max} ${this.what}; ${remedy[this.what]}, or raise PeerLimits on the nodes`
  }
}

/**
 * The peer has exceeded a node's per-minute limit of connections or views.
 *
 * @category errors
 */
export class RateLimited extends Schema.TaggedError<RateLimited>()("RateLimited", {
  what: Schema.Literals(["connections", "views"]),
  retryAfterMs: Schema.Natural
}) {
  override get message() {
    return `this peer has asked for too many ${this.what} within a minute; try again in ${Math.ceil(this.retryAfterMs / 1000)} s`
  }
}

/**
 * The other end of a connection does not hold the key of the expected peer. Nothing was sent to it.
 *
 * @category errors
 */
export class IdentityMismatch extends Schema.TaggedError<IdentityMismatch>()("IdentityMismatch", {
  peer: Schema.String
}) {
  override get message() {
    return `identity mismatch: the other end is not the peer ${this.peer}`
  }
}

/**
 * All attempts to connect to the peer failed. `tried` lists each route (`way`) and why it failed (`why`).
 *
 * @category errors
 */
export class PeerUnreachable extends Schema.TaggedError<PeerUnreachable>()("PeerUnreachable", {
  peer: Schema.String,
  tried: Schema.Array(Schema.Struct({ way: Schema.String, why: Schema.String }))
}) {
  override get message() {
    // `why` may come from the other peer, so truncate and sanitize it.
    const failures = this.tried.map(({ way, why }) => `${way}: ${sanitize(why.slice(0, 200))}`)
    return `cannot reach the peer ${this.peer} (${failures.join("; ")}); check that it is online, and try again`
  }
}
