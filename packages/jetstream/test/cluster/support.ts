import { it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import type * as Scope from "effect/Scope"
import { skipOrFail } from "../../../harness/missingProgram.ts"
import * as NatsCluster from "../../../harness/nats/NatsCluster.ts"
import { newFolder } from "../../../harness/newFolder.ts"

/** A test with three servers of its own. Outside CI, it is skipped if none is installed. */
export const withCluster = (
  name: string,
  test: (nats: NatsCluster.NatsCluster) => Effect.fn.Return<void, unknown, Scope.Scope>
) =>
  it.live(name, (context) => {
    if (NatsCluster.installed === undefined) skipOrFail(context, NatsCluster.notInstalled)
    return Effect.flatMap(newFolder, NatsCluster.start).pipe(
      Effect.flatMap(Effect.fnUntraced(test)),
      Effect.scoped,
      Effect.provide(Logger.layer([]))
    )
  })

/** Returns an effect that waits until `count` further commands were appended to any log. */
export const watchCommands = Effect.fnUntraced(function* (
  { url }: NatsCluster.NatsCluster,
  count: number
) {
  const { nats } = yield* NatsCluster.connect(url)
  const { closed } = nats.subscribe("distri.*.*.live.command", { max: count, callback: () => {} })
  yield* Effect.promise(() => nats.flush())
  return Effect.promise(() => closed)
})

/** Kills a server that has this role in the stream of the log. */
export const killServer = (nats: NatsCluster.NatsCluster, role: "leader" | "follower") =>
  Effect.flatMap(
    nats.leaderOf("distri"),
    (leader) =>
      (role === "leader" ? leader : nats.servers.find((server) => server !== leader))!.kill
  )
