import { assert, it } from "@effect/vitest"
import { Client, CloudNode, PeerServices } from "@distri/core"
import { cardOf } from "@distri/core/peer/Grant"
import { CloudKeys, PeerKeys } from "@distri/core/peer/PeerPlatform"
import { Enrol } from "@distri/core/peer/Protocol"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { SimPeer } from "../../src/index.ts"
import { Nodes, story } from "./story.ts"

/** In this test, an invite is just the peer's name. */
const Invites = Layer.effect(
  CloudKeys,
  Effect.map(CloudKeys, (keys) => ({
    ...keys!,
    readInvite: (name: string) => ({ id: name, name, expiresMs: Infinity })
  }))
)

const enrol = (name: string, device: string) =>
  Effect.gen(function* () {
    const card = yield* cardOf({ ...(yield* PeerKeys), name })
    return yield* (yield* Client).call(Enrol, { card, invite: name })
  }).pipe(
    Effect.provide(SimPeer.layerKeys(`${name}-${device}`)),
    Effect.match({ onSuccess: () => "enrolled", onFailure: ({ _tag }) => _tag })
  )

it.effect("[PE14] if two keys race for an invite, the second is rejected as already used", () =>
  story(
    function* () {
      const client = yield* Layer.build(
        Layer.provide(Client.layer({ seeds: yield* Nodes }), SimPeer.layerNode)
      )
      for (let lateMs = 0; lateMs < 60; lateMs += 6) {
        const name = `peer${lateMs}`
        const racing = [enrol(name, "one"), Effect.delay(enrol(name, "two"), lateMs)]
        const outcomes = yield* Effect.provide(Effect.all(racing, { concurrency: 2 }), client)
        assert.sameMembers(outcomes, ["enrolled", "InviteUsed"])
      }
    },
    {
      nodes: 3,
      node: ({ address, others }) =>
        CloudNode.layer(PeerServices, { listen: address, seeds: others }).pipe(
          Layer.provide(PeerServices.layer),
          Layer.provide(Invites),
          Layer.provide(SimPeer.layerNode)
        )
    }
  )
)
