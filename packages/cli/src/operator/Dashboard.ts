/** `distri dashboard`: serves the dashboard of a running cloud on this machine. */
import type { DashboardOptions } from "@distri/dashboard"
import { DistriNode } from "@distri/node"
import * as Command from "effect/cli/Command"
import * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { discoverViews, withClient } from "../terminal/Connection.ts"
import { booleanFlag, textFlag } from "../terminal/Flags.ts"
import { describe, report } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"

const listenFlag = textFlag(
  "listen",
  "HOST:PORT",
  "Where the dashboard listens. Default 127.0.0.1:7300"
)

/**
 * Serves the page until the scope closes, and returns its URL. Imports the dashboard lazily, so that other
 * commands start faster.
 */
export const serveDashboard = (options: DashboardOptions, flag = "--listen") =>
  Effect.gen(function* () {
    const { Dashboard } = yield* Effect.promise(() => import("@distri/dashboard"))
    return Context.get(yield* Layer.build(Dashboard.layer(options)), Dashboard).url
  }).pipe(
    Effect.catchTag("ListenFailed", ({ address, message, reason }) =>
      failCommand(
        reason === "AddressInUse"
          ? `${address} is in use; give the dashboard another address with ${flag}`
          : message
      )
    )
  )

export const dashboard = Command.make(
  "dashboard",
  {
    listen: listenFlag,
    allowCalls: booleanFlag(
      "allow-calls",
      "Allows calling services, and cancelling, retrying and deleting work. Default: read-only"
    ),
    allowEdits: booleanFlag(
      "allow-edits",
      "Also allows editing documents and accounts, and calling as any user. Each such action is logged"
    )
  },
  Effect.fnUntraced(function* (flags) {
    // Only a connectivity check: if no node answers, the command fails before it serves the page.
    yield* discoverViews
    const token = yield* (yield* SecureRandom).uuidV4()
    const url = `${yield* serveDashboard({ ...flags, token })}/#token=${token}`
    yield* report({ url }, `Dashboard: ${url}`)
    return yield* Effect.never
  }, Effect.scoped)
).pipe(
  describe(
    "Serves the dashboard: health, data, failures, services, work and users. The printed link logs you in, and works until Ctrl-C",
    "distri dashboard --address 10.0.0.1:7400"
  ),
  withClient,
  Command.provide(DistriNode.layer)
)
