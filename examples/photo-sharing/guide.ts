/** The program of docs/guides/peers.md: `node guide.ts INVITE_OF_ANA INVITE_OF_BEN`, in a folder with lake.jpg. */
import { eachItem, Peer, PeerIdentity, Service } from "distri"
import { DistriNode, NodePeer } from "distri/node"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { readFileSync } from "node:fs"

const [inviteOfAna = "", inviteOfBen = ""] = process.argv.slice(2)

class Greet extends Service.make("Greet", { payload: Schema.String, success: Schema.String }) {}

const Greeting = Greet.toLayer((text) =>
  Effect.map(PeerIdentity, (caller) =>
    caller._tag === "Client" ? `${text}, ${caller.name}` : text
  )
)

const Ana = NodePeer.layer({ folder: "ana", services: RpcGroup.make(Greet) }).pipe(
  Layer.provide(Greeting)
)

const owner = Effect.gen(function* () {
  const peer = yield* Peer
  yield* peer.publishInfo([{ name: "lake.jpg", bytes: readFileSync("lake.jpg") }])
  yield* eachItem(peer.inboxQueueChanges).pipe(
    Stream.runForEach(({ name, viewer }) =>
      peer.grantResource(viewer, name, 3).pipe(Effect.catch(Effect.logWarning))
    ),
    Effect.forkScoped
  )
})

const viewer = Effect.gen(function* () {
  const peer = yield* Peer
  const ana = yield* peer.findPeer("ana")
  yield* peer.requestResource(ana.id, "lake.jpg", 10, "for my mother")
  yield* Stream.runHead(eachItem(peer.availableResourcesChanges)) // waits for the first grant
  const { bytes, path, remaining } = yield* peer.accessResource(ana.id, "lake.jpg")
  yield* Console.log(`${bytes.length} bytes, ${path}, ${remaining} views left`)
  yield* Console.log(yield* peer.call(ana.id, Greet, "Hello"))
})

const ben = Effect.gen(function* () {
  yield* NodePeer.enrol(inviteOfBen, { folder: "ben" }) // once
  yield* Effect.provide(viewer, NodePeer.layer({ folder: "ben" }))
})

const both = Effect.andThen(owner, ben).pipe(Effect.scoped, Effect.provide(Ana))

DistriNode.runMain(Effect.andThen(NodePeer.enrol(inviteOfAna, { folder: "ana" }), both))
