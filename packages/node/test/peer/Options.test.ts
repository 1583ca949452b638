import { assert, it } from "@effect/vitest"
import { defaultPeerLimits, Peer, PeerLimits } from "@distri/core"
import { currentPeerLimits } from "@distri/core/peer/PeerLimits"
import * as Effect from "effect/Effect"
import { assertRefuses } from "../../../harness/optionTables.ts"
import { Invite, NodePeer } from "../../src/index.ts"

it.effect("[OP1] a peer refuses a mistake in its options", () =>
  Effect.all([
    assertRefuses(Peer.layer, [{ service: {} }, `"services"?`]),
    assertRefuses(NodePeer.layer, [{ direct: "no" }, "true or false"]),
    assertRefuses(NodePeer.layerClient, [{ directory: "ana" }, `"folder"?`]),
    assertRefuses((options) => NodePeer.enrol("", options), [{ agian: true }, `"again"?`]),
    assertRefuses(
      (options) => Invite.make("ana", { signers: [] } as never, options),
      [{ nodes: [], expires: "1 hour" }, `"validFor"?`]
    )
  ])
)

const limitsOf = (limits: never) => Effect.provideService(currentPeerLimits, PeerLimits, limits)

it.effect("[OP1] [OP2] the limits of peers are checked, and have defaults", () =>
  Effect.gen(function* () {
    yield* assertRefuses(limitsOf, [{ maxRelays: 1 }, `"relaysMax"?`])
    const limits = yield* limitsOf({ relaysMax: 0, grantsMax: undefined } as never)
    assert.deepStrictEqual(limits, { ...defaultPeerLimits, relaysMax: 0 })
  })
)
