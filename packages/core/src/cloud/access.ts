/** Decides who may use what on a node, from its options, its rules and its services. */
import * as Schema from "effect/Schema"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import {
  anyCollection,
  type CallRequest,
  CurrentGate,
  decideCure,
  Gate,
  type Used
} from "@distri/database/caller/Gate"
import { collectionsOf } from "@distri/database/caller/gated"
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import { providedIn, ruledIn } from "@distri/rpc/service/Policy"
import * as Service from "@distri/rpc/service/Service"
import type { NodePart, NodeSetup } from "@distri/features/node/NodePart"
import { backupCallers } from "@distri/features/backup/options"
import { DataServices } from "@distri/features/upgrades/DataServices"
import { UserServices } from "@distri/features/admin/services/UserServices"
import type { CloudNodeOptions } from "./options/CloudNodeOptions.ts"
import { GateService } from "./GateService.ts"
import { defersAccess } from "./computeOnly.ts"
import { configuredCallers, databaseCallers, forOperator } from "./options/configuredCallers.ts"
import { guardedServices } from "./builtInServices.ts"

export type Access = ReturnType<typeof make>

/** `hasCloudKey`: whether the transport authenticates. `hasUsers`: whether the part of a library says so. */
export const make = (
  setup: Program,
  options: CloudNodeOptions,
  { hasCloudKey, hasUsers }: { readonly hasCloudKey: boolean; readonly hasUsers: boolean }
) => {
  const gate = makeGate(setup, hasUsers)
  const given = defersAccess(options) ? "nodes" : options.database
  const [database, backup] = [databaseCallers(given, gate.options.hasUsers), backupCallers(options)]
  const callers = configuredCallers({ database, backup }, { hasCloudKey })
  return { gate, database, callers, forOperator: forOperator(backup) }
}

export const part = ({ gate }: Access): NodePart => ({
  services: gate.isGuarding ? [GateService] : [],
  database: Layer.succeed(CurrentGate, gate),
  handlers: serve(gate)
})

type Program = Pick<NodeSetup, "collections" | "context" | "services">

const makeGate = ({ collections, context, services: offered }: Program, ofLibrary: boolean) => {
  const guarded = guardedServices.merge(DataServices, UserServices).requests
  const ruled = ruledIn(context)
  const users = [...offered.values()].flatMap((each) => Service.optionsOf(each).user ?? [])
  const hasUsers = ofLibrary || providedIn(context).length > 0 || users.length > 0
  for (const { collection, needsNoRules: open } of collections) {
    if (open && ruled.has(collection))
      throw new TypeError(`${collection} has rules, and so is not open; remove its option open`)
    if (hasUsers && !open && !ruled.has(collection))
      throw new TypeError(
        `this node denies by default, and ${collection} has no rules; ${decideCure}`
      )
  }
  return new Gate({
    hasUsers,
    protectsFiles: ruled.size > 0 || users.length > 0,
    ruled,
    trusted: new Set(users.flatMap(({ trust }) => trust)),
    open: collections.flatMap(({ collection, needsNoRules }) => (needsNoRules ? [collection] : [])),
    listed: hasUsers ? new Set(collections.map(({ collection }) => collection)) : undefined,
    warn: (message) => void Effect.runForkWith(context)(Effect.logWarning(message)),
    usedBy: (name, request) => {
      const service = DatabaseServices.requests.get(name) as Service.Any | undefined
      if (service === undefined)
        return guarded.has(name) ? Effect.succeed([anyCollection]) : undefined
      // A request that does not say what it uses, such as one of encoded commands, may use anything.
      return Effect.map(namedIn(service, request), (named) =>
        named.length > 0 ? named : [...ruled, anyCollection]
      )
    }
  })
}

const gateway = { name: "a gateway", isBackground: false }

const serve = (gate: Gate) =>
  GateService.toLayer(({ collections }) =>
    Effect.succeed({
      isClosed: gate.options.hasUsers,
      refused: collections.filter(
        (collection) => gate.decide({ collection }, "direct", undefined, gateway) !== "all"
      )
    })
  )

/** Decodes a call by name as the node will. */
const namedIn = (service: Service.Any, request: CallRequest): Effect.Effect<Used> => {
  if ("payload" in request) return Effect.succeed(collectionsOf(Object(request.payload)))
  const { data, params } = request
  if (!(data instanceof Uint8Array) || !Array.isArray(params)) return Effect.succeed([])
  const decode = Service.optionsOf(service).bytes?.decode ?? decodeJson
  return Effect.match(decode(data, params) as Effect.Effect<unknown, unknown>, {
    onSuccess: (payload) => collectionsOf(Object(payload)),
    onFailure: () => params.slice(0, 1)
  })
}

const decodeJson = (data: Uint8Array) =>
  Schema.decodeEffect(Schema.fromJsonString(Schema.Json))(new TextDecoder().decode(data))
