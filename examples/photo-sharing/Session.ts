/** One peer in a terminal: runs what is typed, and shows what other peers do as it happens. */
import { type CloudError, eachItem, type ListChange, Peer, PeerIdentity } from "distri"
import { NodePeer } from "distri/node"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { run, Say, showGrant, showRequest } from "./Commands.ts"
import { Screen } from "./Screen.ts"

const showMessage = Effect.fnUntraced(function* (text: string) {
  const caller = yield* PeerIdentity
  if (caller._tag === "Client") yield* (yield* Screen).say(`* ${caller.name} says: ${text}`)
})

const showChanges = <A>(
  changes: Stream.Stream<ListChange<A>, CloudError>,
  show: (item: A) => string
) =>
  eachItem(changes).pipe(
    Stream.runForEach((item) => Screen.use(({ say }) => say(`* ${show(item)}`))),
    Effect.forkScoped
  )

export const session = (folder: string) =>
  Effect.gen(function* () {
    const peer = yield* Peer
    const { lines, say } = yield* Screen
    yield* say(`${peer.name} is online; help lists the commands`)
    yield* showChanges(peer.inboxQueueChanges, showRequest)
    yield* showChanges(peer.pendingApprovalChanges, showRequest)
    yield* showChanges(peer.sharedImagesChanges, showGrant)
    yield* showChanges(peer.availableResourcesChanges, showGrant)
    yield* lines(`${peer.name}> `).pipe(
      Stream.takeWhile((line) => line.trim() !== "quit"),
      Stream.mapEffect((line) => run(line)),
      Stream.runForEach(say)
    )
  }).pipe(
    Effect.scoped,
    Effect.provide(
      NodePeer.layer({ folder, services: RpcGroup.make(Say) }).pipe(
        Layer.provide(Say.toLayer(showMessage)),
        Layer.provideMerge(Screen.layer)
      )
    )
  )
