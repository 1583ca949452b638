/** Two people share a photograph through a cloud of three nodes. See `--help`. */
import { print, run } from "distri/cli/Program"
import { NodePeer } from "distri/node"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import { join } from "node:path"
import * as FreePorts from "../database/FreePorts.ts"
import { startCloud, thisMachine } from "./Cloud.ts"
import { session } from "./Session.ts"
import { story } from "./Story.ts"

const localCloud = Effect.gen(function* () {
  const addresses = yield* FreePorts.find(3)
  yield* print(`Starting three nodes: ${addresses.join(", ")}\n`)
  return yield* startCloud(addresses.map((address) => [address, thisMachine]))
})

const storyCommand = Command.make(
  "story",
  {},
  Effect.fnUntraced(function* () {
    yield* story(
      yield* localCloud,
      { owner: ["ana", thisMachine], viewer: ["ben", thisMachine] },
      print
    )
    yield* print("\nAll checks passed.")
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "Runs the whole scenario on five processes: share, ask, grant, view, revoke"
  )
)

const cloud = Command.make(
  "cloud",
  {},
  Effect.fnUntraced(function* () {
    const { folder, invite } = yield* localCloud
    yield* print("In two other terminals:\n")
    for (const name of ["ana", "ben"]) {
      yield* NodePeer.enrol(yield* invite(name), { folder: join(folder, name) })
      yield* print(`  npx -y pnpm@12 photo-sharing peer ${join(folder, name)}`)
    }
    yield* print(
      `\nA photograph to share: ${join(folder, "lake.jpg")}\nCtrl-C stops the cloud, and deletes that folder.`
    )
    return yield* Effect.never
  }, Effect.scoped)
).pipe(
  Command.withDescription("Runs three nodes on this machine, with the peers ana and ben enrolled")
)

const peer = Command.make(
  "peer",
  {
    folder: Argument.String("FOLDER").pipe(
      Argument.withDescription("The folder with the peer's keys and files")
    ),
    invite: Flag.String("invite").pipe(
      Flag.optional,
      Flag.withDescription("Enrols first, with an invite from distri invite")
    )
  },
  Effect.fnUntraced(function* ({ folder, invite }) {
    if (Option.isSome(invite)) yield* NodePeer.enrol(invite.value, { folder })
    yield* session(folder)
  })
).pipe(Command.withDescription("Runs one peer, with a prompt"))

run(
  Command.make("photo-sharing").pipe(
    Command.withDescription("Two people share a photograph, and a cloud counts the views"),
    Command.withSubcommands([storyCommand, cloud, peer])
  )
)
