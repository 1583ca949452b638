/**
 * A client for web pages, which calls services by type and follows queries. It lacks the other members of
 * `Client`, whose code would add half to what a page downloads: the database, calls by name, and stats.
 */
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { InvalidAddress } from "@distri/rpc/transport/Address"
import type { Transport } from "@distri/rpc/transport/Transport"
import * as Members from "./members.ts"

/** @category services */
export class LightClient extends Context.Service<LightClient, Members.LightMembers>()(
  "@distri/core/client/LightClient"
) {
  /** As `Client.layer`. */
  static readonly layer = (
    options: Members.Options
  ): Layer.Layer<LightClient, InvalidAddress, Transport | SecureRandom.SecureRandom> =>
    Members.layer(
      (make) => Layer.effect(LightClient, make),
      options,
      () => Effect.succeed({})
    )
}
