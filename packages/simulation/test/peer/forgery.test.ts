/** Tests against peers that impersonate other peers, and nodes that return forged data. */
import { assert, it } from "@effect/vitest"
import { Client, GrantId } from "@distri/core"
import { cardOf, Terms } from "@distri/core/peer/Grant"
import { PeerKeys } from "@distri/core/peer/PeerPlatform"
import * as Protocol from "@distri/core/peer/Protocol"
import { type Signed, signerOf } from "@distri/core/peer/Signed"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { SimPeer } from "../../src/index.ts"
import { answering, fails, granted, join, Nodes, photo, story } from "./story.ts"

const {
  ChangeGrant,
  CreateGrant,
  FindGrant,
  FindPeer,
  ListCatalog,
  ReadResource,
  Renew,
  TakeView
} = Protocol
const nonce = "0".repeat(32)
const id = GrantId.make("1".repeat(32))
const share = new Uint8Array(32)

/** Alters fields of the body but keeps the old signature. */
const altered = (signed: Signed, fields: object): Signed => {
  const { body, ...rest } = JSON.parse(Buffer.from(signed.payload).toString())
  return {
    ...signed,
    payload: Buffer.from(JSON.stringify({ ...rest, body: { ...body, ...fields } }))
  }
}
const sign = (terms: Terms, cloud = "distri") =>
  PeerKeys.use((keys) => Terms.sign({ ...keys, cloud }, terms))
const otherKey = { exchange: Buffer.alloc(32, 9).toString("base64") }

it.effect(
  "[PE4] [PE7] another peer neither sees, uses nor changes a grant, and its viewer does not change it",
  () =>
    story(function* () {
      const { ana, ben, grant, used } = yield* granted(3)
      const eve = yield* join("eve")
      yield* ana.publishInfo([photo(), photo("dog")])
      yield* ben.requestResource(ana.id, "dog", 1)
      yield* ben.cloud(TakeView, { grant, nonce })
      for (const which of [grant, id]) {
        yield* fails("NoSuchGrant", eve.cloud(FindGrant, which))
        for (const peer of [eve, ana])
          yield* fails("NoSuchGrant", peer.cloud(TakeView, { grant: which, nonce }))
        for (const peer of [eve, ben])
          yield* fails(
            "NoSuchGrant",
            peer.cloud(ChangeGrant, { grant: which, changes: 0, views: 99 })
          )
      }
      yield* fails(
        "NoSuchGrant",
        eve.cloud(FindGrant, { owner: ana.id, viewer: ben.id, name: "cat.jpg" })
      )
      yield* fails("NoSuchRequest", eve.grantResource(ben.id, "dog", 0))
      const { terms } = yield* ben.cloud(FindGrant, grant)
      for (const shown of [terms, altered(terms, { viewer: eve.id })])
        yield* fails(
          "NoSuchGrant",
          eve.call(ana.id, ReadResource, { terms: shown, offset: 0, length: 10 })
        )
      assert.deepStrictEqual(
        yield* Effect.all([
          eve.inboxQueue,
          eve.pendingApproval,
          eve.sharedImages,
          eve.availableResources
        ]),
        [[], [], [], []]
      )
      yield* fails(
        "NotAuthorized",
        eve.as(Client.use(({ documents }) => documents.count("distri--grants")))
      )
      assert.strictEqual(yield* used, 1)
    })
)

it.effect(
  "[PE4] [PE8] a node rejects a grant without a valid signature of the resource's owner",
  () =>
    story(function* () {
      const { ana, ben, grant } = yield* granted(3)
      const { terms: signed } = yield* ben.cloud(FindGrant, grant)
      const terms = { ...(yield* ben.as(Terms.verify(signed, ana.id, "distri"))), id }
      const create = (peer: typeof ana, terms: Signed, replaces: GrantId | null = grant) =>
        peer.cloud(CreateGrant, { terms, share, replaces })
      yield* fails("BadSignature", create(ben, signed))
      yield* fails("BadSignature", create(ben, yield* ben.as(sign(terms))))
      yield* fails("BadSignature", create(ana, altered(signed, { id, views: 1000 })))
      yield* fails(
        "NoSuchResource",
        create(ben, yield* ben.as(sign({ ...terms, owner: ben.id })), null)
      )
      yield* fails("WrongKind", create(ana, yield* ana.as(sign(terms, "another"))))
      yield* fails("WrongKind", create(ana, (yield* ana.cloud(FindPeer, ana.id)).card))

      // A client that has a key but never registered as a peer.
      const Web = Layer.provideMerge(
        Client.layer({ seeds: yield* Nodes }),
        SimPeer.layerKeys("web")
      )
      yield* Effect.gen(function* () {
        const owner = signerOf(yield* PeerKeys.use(cardOf))
        const own = yield* sign({ ...terms, owner })
        yield* fails(
          "UnknownPeer",
          (yield* Client).call(CreateGrant, { terms: own, share, replaces: null })
        )
        yield* fails("UnknownPeer", ana.grantResource(owner, "cat.jpg", 1))
      }).pipe(Effect.provide(Web))
    })
)

it.effect(
  "[PE8] a node refuses a card with another's id, exchange key or name, or of another cloud",
  () =>
    story(function* () {
      const [ben, eve] = [yield* join("ben"), yield* join("eve")]
      const { card } = yield* eve.cloud(FindPeer, ben.id)
      const own = (changed: object) =>
        eve.as(PeerKeys.use((keys) => cardOf({ ...keys, ...changed })))
      yield* fails("BadSignature", eve.cloud(Renew, card))
      yield* fails("BadSignature", ben.cloud(Renew, altered(card, otherKey)))
      yield* fails("BadSignature", eve.cloud(Renew, yield* own({ name: "ben" })))
      yield* fails("WrongKind", eve.cloud(Renew, yield* own({ cloud: "another" })))
    })
)

it.effect("[PE8] an owner wraps no key for a card or a catalog entry that a node has swapped", () =>
  story(function* () {
    let [card, entry] = [{}, {}]
    const swap = Layer.provide(
      answering(
        FindPeer,
        Effect.map((answer) => ({ ...answer, ...card }))
      ),
      answering(
        ListCatalog,
        Effect.map(({ items }) => ({ items: items.map((item) => ({ ...item, ...entry })) }))
      )
    )
    const { ana, ben } = yield* granted(1, { ana: { swap } })
    yield* ana.publishInfo([photo(), photo("secret")])
    const grant = ana.grantResource(ben.id, "cat.jpg", 1)
    const [ofEve, ofBen] = [
      yield* ben.cloud(FindPeer, (yield* join("eve")).id),
      yield* ben.cloud(FindPeer, ben.id)
    ]
    for (card of [
      ofEve,
      { card: altered(ofBen.card, otherKey) },
      { card: { ...ofEve.card, by: ofBen.card.by } }
    ]) {
      yield* fails("BadSignature", grant)
      yield* fails("BadSignature", ana.findPeer("ben"))
    }
    card = {}
    const [secret] = (yield* ben.cloud(ListCatalog, { name: "secret" })).items
    entry = secret!
    yield* fails("NoSuchResource", grant)
    entry = { contentId: secret!.contentId }
    yield* fails("ContentDamaged", grant)
  })
)

it.effect("[PE8] a viewer shows nothing for a grant or a share that a node has swapped", () =>
  story(function* () {
    let [found, taken] = [{}, {}]
    const swap = Layer.provide(
      answering(
        FindGrant,
        Effect.map((answer) => ({ ...answer, ...found }))
      ),
      answering(
        TakeView,
        Effect.map((answer) => ({ ...answer, ...taken }))
      )
    )
    const { ana, ben, grant, used, view } = yield* granted(3, { ben: { swap } })
    taken = { share }
    assert.include(yield* fails("GrantUnusable", view), { owner: "ana" })
    assert.strictEqual(yield* used, 1)

    taken = {}
    const eve = yield* join("eve")
    const terms = yield* ben.as(
      Terms.verify((yield* ben.cloud(FindGrant, grant)).terms, ana.id, "distri")
    )
    found = { terms: yield* eve.as(sign(terms)) }
    yield* fails("BadSignature", view)
    for (const [owner, viewer, name] of [
      [eve, ben, "cat.jpg"],
      [ana, ben, "dog"],
      [ana, eve, "cat.jpg"]
    ] as const) {
      yield* owner.publishInfo([photo(), photo("dog")])
      found = yield* owner.cloud(FindGrant, yield* owner.grantResource(viewer.id, name, 1))
      yield* fails("BadSignature", view)
    }
  })
)
