/** A node that serves peers. It takes DISTRI_KEY, DISTRI_NODES and DISTRI_DATA from the environment. */
import { CloudNode, PeerServices } from "distri"
import { DistriNode } from "distri/node"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

const settings = await DistriNode.settings()
const Node = CloudNode.layer(PeerServices, settings).pipe(
  Layer.provide(PeerServices.layer),
  Layer.provide(DistriNode.layer)
)

const program = CloudNode.use(({ address, halted }) =>
  Effect.andThen(Console.log(`ready on ${address}`), halted)
)

DistriNode.runMain(Effect.provide(program, Node))
