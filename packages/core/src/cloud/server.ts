/** Builds the RPC server of a node. */
import * as Context from "effect/Context"
import * as Layer from "effect/Layer"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as Language from "@distri/store/command/Language"
import * as Admission from "@distri/rpc/admission/pure/Admission"
import { CurrentDenyList, DenyList } from "@distri/rpc/request/DenyList"
import { DatabaseVersion, DefersAccess, Server, ServiceLimits } from "@distri/rpc/server/Server"
import type * as NodePart from "@distri/features/node/NodePart"
import { languageOfService } from "@distri/database/protocol/numberedServices"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import * as ComputeOnly from "./computeOnly.ts"
import { makeVersionReader } from "./databaseVersion.ts"
import type { CloudNodeOptions } from "./options/CloudNodeOptions.ts"
import type * as Access from "./access.ts"

/** Serves the program's services, and those of the parts. */
export const serverOf = (
  group: RpcGroup.RpcGroup<never>,
  parts: ReadonlyArray<NodePart.NodePart>,
  { language = Language.latest }: CloudNodeOptions,
  { callers, forOperator }: Access.Access,
  node: NodeId
) => {
  // A node omits the services of later languages, which is how it reports its own.
  const ofParts = parts
    .flatMap(({ services = [] }) => services)
    .filter(({ _tag }) => languageOfService(_tag) <= language)
  return Server.layer(group.add(...(ofParts as Array<never>)), node, callers, forOperator).pipe(
    Layer.provide(Layer.effect(DatabaseVersion, makeVersionReader))
  )
}

/** The limits and rules of the server. Handlers and parts read some of them too. */
export const forServer = (
  handler: Context.Context<never>,
  bodyBytes: number,
  options: CloudNodeOptions
) =>
  handler.pipe(
    Context.add(CurrentDenyList, new DenyList()),
    Context.add(DefersAccess, ComputeOnly.defersAccess(options)),
    Context.add(ServiceLimits, Admission.limitsFor(bodyBytes, options.limits))
  )
