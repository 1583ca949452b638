/** `distri refuse`, `allow` and `refused`: manage the cloud's deny list of client and node names. */
import { Allow, Client, ListRefused, RefusableName, Refuse } from "@distri/core"
import { DistriNode } from "@distri/node"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { print, warn } from "./Program.ts"

const name = Argument.String("NAME").pipe(
  Argument.filter(
    Schema.is(RefusableName),
    () =>
      "no client and no node can have this name; write client/web for the client web, node/b for the node b"
  ),
  Argument.withDescription("client/web for the client web, node/b for the node b")
)

/** A client of the cloud whose addresses are in the environment variable DISTRI_NODES. */
export const CloudClient = Layer.unwrap(
  Effect.map(
    Effect.try({ try: DistriNode.clientSettings, catch: (error) => error as Error }),
    Client.layer
  )
).pipe(Layer.provide(DistriNode.layer))

export const refuse = Command.make(
  "refuse",
  { name },
  Effect.fnUntraced(function* ({ name }) {
    const { call, nodes } = yield* Client
    yield* call(Refuse, { name })
    yield* print(`${name} is refused, until "distri allow ${name}"`)
    if (!name.startsWith("node/")) return
    // Warn if the node name may be mistyped. Client names cannot be checked: there is no list of them.
    const nodeTable = Option.getOrThrow(yield* Stream.runHead(nodes))
    const connectedNames = Array.from(nodeTable.keys(), (node) => `node/${node}`)
    if (!connectedNames.includes(name))
      yield* warn(`${name} is not connected; connected are ${connectedNames.join(", ")}`)
  })
).pipe(
  Command.withDescription(
    "Closes the connections of a client or a node, and rejects new ones. A node is also removed from the replicated log. If the cloud key was stolen, replace the key: its holder can reconnect under another name"
  ),
  Command.provide(CloudClient)
)

export const allow = Command.make(
  "allow",
  { name },
  Effect.fnUntraced(function* ({ name }) {
    const { call } = yield* Client
    yield* call(Allow, { name })
    yield* print(`${name} is allowed`)
  })
).pipe(
  Command.withDescription("Allows a refused name to connect again"),
  Command.provide(CloudClient)
)

export const refused = Command.make(
  "refused",
  {},
  Effect.fnUntraced(function* () {
    const { call } = yield* Client
    for (const name of yield* call(ListRefused, undefined)) yield* print(name)
  })
).pipe(Command.withDescription("Lists the names that are refused"), Command.provide(CloudClient))
