/**
 * `distri client NAME`: prints a new client key, signed with the cloud key (the secret that the nodes share).
 */
import * as KeyFile from "@distri/node/KeyFile"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { describe, report } from "./terminal/Output.ts"
import { failCommand } from "./terminal/Program.ts"

const nameArgument = Argument.String("NAME").pipe(
  Argument.withDescription("The client's name, as seen by handlers and used in distri refuse")
)

export const client = Command.make(
  "client",
  { name: nameArgument },
  Effect.fnUntraced(function* ({ name }) {
    const clientKey = yield* KeyFile.makeClient(name, yield* readCloudKey)
    yield* report({ name, key: clientKey }, clientKey.trimEnd())
  })
).pipe(
  describe(
    "Prints a key for a client. It is signed with the cloud key in DISTRI_KEY; the cloud need not be running. The client then runs with its own key in DISTRI_KEY",
    "DISTRI_KEY=cloud.key distri client web > web.key"
  )
)

/** Reads the key from DISTRI_KEY, which holds a path or the key itself. Fails unless it is the cloud key. */
export const readCloudKey = Effect.gen(function* () {
  const { DISTRI_KEY } = process.env
  if (DISTRI_KEY === undefined)
    return yield* failCommand("DISTRI_KEY is not set; it names the file of the cloud key")
  const key = yield* KeyFile.read(DISTRI_KEY, "DISTRI_KEY")
  return key._tag === "Cloud"
    ? key
    : yield* failCommand(
        `DISTRI_KEY is the key of the client ${key.name}; only the cloud key can sign others`
      )
})
