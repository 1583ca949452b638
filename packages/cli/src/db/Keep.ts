/** `distri db keep`: shows the bounds of collections, and puts a declared one into force (KP5). */
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { Backup, Client } from "@distri/core"
import { ApplyBound, ListBounds } from "@distri/features/bounds/BoundServices"
import { offers } from "@distri/rpc/wire/UpdateInfo"
import { discoverViews, withClient } from "../terminal/Connection.ts"
import { booleanFlag, optionalArgument } from "../terminal/Flags.ts"
import { explainErrors } from "../operator/Operator.ts"
import {
  describe,
  formatNumber,
  note,
  notFound,
  plural,
  report,
  reportAll
} from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import { announce } from "./checks.ts"

const listBounds = Effect.gen(function* () {
  const isOffered = (yield* discoverViews).some(({ info }) => offers(info, ListBounds))
  return isOffered ? yield* (yield* Client).call(ListBounds, undefined) : []
})

/** Before an import, whose older documents the bound would delete. A client's key may not list the bounds. */
export const noteBound = Effect.fnUntraced(function* (collection: string) {
  const all = yield* Effect.orElseSucceed(listBounds, () => [])
  const { inForce } = all.find((one) => one.collection === collection) ?? {}
  if (inForce)
    yield* note(
      `"${collection}" keeps the ${inForce}, so older documents are deleted, also imported ones; to stop that, run: distri db keep ${collection} --suspend`
    )
})

export const keep = Command.make(
  "keep",
  {
    collection: optionalArgument(
      "COLLECTION",
      "The name of the collection. Without it, lists all bounds"
    ),
    yes: booleanFlag(
      "yes",
      "Applies the bound. Without it, the command only counts the documents to delete"
    ),
    force: booleanFlag(
      "force",
      "Applies the bound even if a node declares another one or does not respond"
    ),
    suspend: booleanFlag("suspend", "Stops the deletes, until the bound is applied again")
  },
  Effect.fnUntraced(
    function* ({ collection, force, suspend, yes }) {
      const { call, documents } = yield* Client
      if (suspend && (yes || force))
        return yield* failCommand("give --suspend without --yes and --force")
      if (collection === undefined && (suspend || yes || force))
        return yield* failCommand(`name the collection; "distri db keep" lists the bounds`)
      if (suspend && (yield* Backup.suspendBound(documents, collection!)))
        return yield* announce(`suspends the bound of "${collection}"`)
      const all = yield* listBounds
      if (all.length === 0)
        return yield* (collection === undefined ? note : failCommand)(
          "no collection that the nodes list has the option keep"
        )
      if (collection === undefined)
        return yield* reportAll(all, {
          COLLECTION: (one) => one.collection,
          DECLARED: (one) => one.declared,
          "IN FORCE": (one) => one.inForce ?? "none"
        })
      const status = all.find((one) => one.collection === collection)
      if (status === undefined)
        return yield* notFound(
          "bounded collection",
          collection,
          all.map((one) => one.collection)
        )
      if (suspend) return yield* note(`"${collection}" has no bound in force`)
      const request = { collection, force, isDryRun: !yes }
      const result = yield* call(ApplyBound, request, { timeout: "10 minutes" })
      const { declared, documents: total, excess, referrers } = result
      if (excess === undefined)
        return yield* report(
          result,
          `"${collection}" now keeps the ${declared}; the leader deletes the rest in the background`
        )
      const counted = `${formatNumber(excess)} of ${plural(total, "document")}`
      const andReferrers =
        referrers.length === 0
          ? ""
          : `, and delete or change what refers to them in ${referrers.join(", ")}`
      yield* status.inForce === declared
        ? report(result, `"${collection}" keeps the ${declared}; beyond that now: ${counted}`)
        : failCommand(
            `keeping the ${declared} would delete ${counted} of "${collection}"${andReferrers}; confirm with --yes`
          )
    },
    (command) => explainErrors(command)
  )
).pipe(
  describe(
    "Lists the bounds that collections declare with the option keep, and applies a new or lower one, which deletes documents. Requires the cloud key, if the cloud has one",
    "distri db keep",
    "distri db keep results",
    "distri db keep results --yes"
  ),
  withClient
)
