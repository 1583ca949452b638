/** `distri refuse`, `allow` and `refused`: manage the cloud's deny list of client and node names. */
import { Allow, Client, ListRefused, RefusableName, Refuse } from "@distri/core"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { discoverViews, withClient } from "./Connection.ts"
import { describe, note, report } from "./Output.ts"

const nameArgument = Argument.String("NAME").pipe(
  Argument.filter(
    Schema.is(RefusableName),
    () =>
      "no client and no node can have this name; write client/web for the client web, node/b for the node b"
  ),
  Argument.withDescription("client/web for the client web, node/b for the node b")
)

export const refuse = Command.make(
  "refuse",
  { name: nameArgument },
  Effect.fnUntraced(function* ({ name }) {
    const { call } = yield* Client
    // Listed first, because the refusal disconnects the node.
    const knownNodeNames = (yield* discoverViews).map(({ info }) => `node/${info.node}`)
    yield* call(Refuse, { name })
    yield* report({ name, refused: true }, `${name} is refused, until "distri allow ${name}"`)
    if (!name.startsWith("node/")) return
    // Warn if the node name may be mistyped. Client names cannot be checked: there is no list of them.
    if (!knownNodeNames.includes(name))
      yield* note(`${name} is not connected; connected are ${knownNodeNames.join(", ")}`)
  })
).pipe(
  describe(
    "Closes the connections of a client or a node, and rejects new ones. A node is also removed from the replicated log. If the cloud key was stolen, replace the key: its holder can reconnect under another name",
    "distri refuse client/web",
    "distri refuse node/b"
  ),
  withClient
)

export const allow = Command.make(
  "allow",
  { name: nameArgument },
  Effect.fnUntraced(function* ({ name }) {
    const { call } = yield* Client
    yield* call(Allow, { name })
    yield* report({ name, refused: false }, `${name} is allowed`)
  })
).pipe(describe("Allows a refused name to connect again", "distri allow client/web"), withClient)

export const refused = Command.make(
  "refused",
  {},
  Effect.fnUntraced(function* () {
    const { call } = yield* Client
    for (const name of yield* call(ListRefused, undefined))
      yield* report({ name, refused: true }, name)
  })
).pipe(describe("Lists the refused clients and nodes", "distri refused"), withClient)
