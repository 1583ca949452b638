/** `distri engine move`: moves a running cloud to PostgreSQL. `steps.ts` has the protocol. */
import { obeysHold } from "@distri/core/unstable/cloud/MoveServices"
import * as Command from "effect/cli/Command"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import { summarize } from "../Backups.ts"
import { clientLayer, discoverViews } from "../Connection.ts"
import { booleanFlag, textFlag } from "../Flags.ts"
import { describe, formatBytes, note, report } from "../Output.ts"
import { failCommand, UserError } from "../Program.ts"
import * as Progress from "../Progress.ts"
import { preview } from "./preview.ts"
import * as Steps from "./steps.ts"

const flags = {
  to: textFlag("to", "URL", "A PostgreSQL schema that is new or empty"),
  dryRun: booleanFlag(
    "dry-run",
    "Shows the expected size, and what would be slow or refused on PostgreSQL. With --to, also checks the schema. Changes nothing"
  ),
  cancel: booleanFlag("cancel", "Lets the cloud accept writes again, unless the copy can"),
  force: booleanFlag(
    "force",
    "With --cancel: does not check PostgreSQL. Use it only if the copy is gone for good"
  )
}

const open = Effect.fnUntraced(function* (url: string | undefined) {
  if (url === undefined || !/^postgres(ql)?:\/\//i.test(url))
    return yield* failCommand(
      "name the schema with --to postgres://USER@HOST:PORT/DATABASE?schema=NAME"
    )
  const Move = yield* Effect.tryPromise({
    try: () => import("@distri/postgres/unstable/internal/move"),
    catch: (error) =>
      new UserError({ issue: `${(error as Error).message}\ninstall @distri/postgres` })
  })
  return yield* Move.open(url, yield* Progress.counter("verifying", undefined, formatBytes))
})

const nextStep =
  "The old cloud refuses writes. Stop all its nodes, then start them with this URL in DISTRI_ENGINE, and without DISTRI_DATA."

const moveTo = Effect.fnUntraced(function* (url: string | undefined) {
  const to = yield* open(url)
  const context = yield* Effect.context<Effect.Services<ReturnType<typeof note>>>()
  const copied = yield* Steps.move(
    {
      ...to,
      copy: (bytes, id) => Effect.provide(to.copy(Progress.ofBytes(bytes, "copying"), id), context)
    },
    (text) => Effect.provide(note(text), context)
  )
  if (copied === undefined)
    return yield* report({ moved: true }, `the move to ${to.title} has finished\n${nextStep}`)
  const { json, text } = summarize("", copied)
  yield* report(
    { ...json, file: undefined, moved: true },
    `moved and verified ${text}\n${nextStep}`
  )
})

export const move = Command.make(
  "move",
  flags,
  Effect.fnUntraced(
    function* ({ cancel, dryRun, force, to }) {
      if (force && !cancel) return yield* failCommand("--force needs --cancel")
      if (dryRun && cancel) return yield* failCommand("give either --dry-run or --cancel")
      if (!(yield* discoverViews).some(({ info }) => obeysHold(info)))
        return yield* failCommand(
          "no node offers a move; upgrade the nodes that run release 0.5.0 or earlier, and set DISTRI_KEY to the cloud key"
        )
      if (dryRun && to !== undefined) yield* (yield* open(to)).requireEmpty
      if (dryRun) return yield* preview(yield* Steps.status)
      if (!cancel) return yield* moveTo(to)
      const cancelled = yield* Steps.cancel(force ? undefined : yield* open(to))
      yield* report(
        { cancelled },
        `${cancelled ? "the move is cancelled" : "no move has begun"}, so the cloud accepts writes`
      )
    },
    Effect.scoped,
    Effect.provide([clientLayer, SecureRandom.layerWebCrypto])
  )
).pipe(
  describe(
    "Moves the running cloud to PostgreSQL: holds all writes, including background work, then copies and verifies the database. Reads continue. The old cloud refuses writes from then on, unless you cancel the move. If the command is killed, repeat it",
    "distri engine move --dry-run",
    'distri engine move --to "postgres://shop@db/shop?schema=shop"',
    'distri engine move --to "postgres://shop@db/shop?schema=shop" --cancel'
  )
)
