import { Invite, KeyFile } from "distri/node"
import { Effect } from "effect"

export const invite = Effect.gen(function* () {
  const key = yield* KeyFile.read("cloud.key", "the cloud key")
  if (key._tag !== "Cloud") return yield* Effect.die("a client key cannot invite")
  return yield* Invite.make("ben", key, { nodes: ["10.0.0.1:7400"], validFor: "1 hour" })
})
