/**
 * Tells an idempotency key that Distri generated from one that a caller chose. Only retries of one call use a
 * generated key, so the database may delete it early (DB27).
 *
 * A request says so in its head, and not in the key, because a retry must derive the same key in every release.
 */
import * as Context from "effect/Context"
import type { Request } from "./RequestContext.ts"
import * as ChannelKey from "./ChannelKey.ts"

/** A key that Distri derived from a generated one. A call that passes this key is sent as generated too. */
export const Derived = /* @__PURE__ */ Context.Reference<string | undefined>(
  "@distri/core/rpc/GeneratedKey",
  { defaultValue: () => undefined }
)

export const isIn = ({ idempotencyKey, isKeyGenerated, sent }: Request): boolean =>
  isKeyGenerated === true || ChannelKey.parse(sent?.key ?? idempotencyKey ?? "") !== undefined
