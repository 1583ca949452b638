/** `distri db cascades`, and what other commands ask about references and upgrades. */
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { Client } from "@distri/core"
import {
  ListCascades,
  ListMigrations,
  ListReferences
} from "@distri/features/upgrades/DataServices"
import { offers } from "@distri/rpc/wire/UpdateInfo"
import { discoverViews, withClient } from "../terminal/Connection.ts"
import { explainErrors } from "../operator/Operator.ts"
import { describe, note, reportAll } from "../terminal/Output.ts"

/** Nodes without references do not offer these services. */
const isOffered = Effect.map(discoverViews, (views) =>
  views.some(({ info }) => offers(info, ListCascades))
)

export const listCascades = Effect.gen(function* () {
  return (yield* isOffered) ? yield* (yield* Client).call(ListCascades, undefined) : []
})

/** Gives the cascades 10 s to end, and returns those that have not. */
export const awaitCascades = Effect.repeat(listCascades, {
  until: ({ length }) => length === 0,
  schedule: Schedule.spaced("100 millis"),
  times: 100
})

export const listReferences = Effect.gen(function* () {
  return (yield* isOffered) ? yield* (yield* Client).call(ListReferences, undefined) : []
})

/** The collections that have an upgrade or a default. */
export const listUpgraded = Effect.gen(function* () {
  const all = (yield* isOffered)
    ? yield* (yield* Client).call(ListMigrations, { count: false })
    : []
  return all.map(({ collection }) => collection)
})

export const cascades = Command.make("cascades", {}, () =>
  explainErrors(
    Effect.flatMap(listCascades, (all) =>
      all.length === 0
        ? note("no cascade is under way")
        : reportAll(all, {
            COLLECTION: ({ collection }) => collection,
            DELETED: ({ deleted }) => deleted,
            REFERRING: ({ referring }) => referring,
            IDS: ({ deleted, ids }) => ids.slice(0, 3).join(", ") + (deleted > 3 ? ", ..." : "")
          })
    )
  )
).pipe(
  describe(
    "Lists cascading deletes in progress, and how many documents still refer to each deleted document. Requires the cloud key, if the cloud has one",
    "distri db cascades"
  ),
  withClient
)
