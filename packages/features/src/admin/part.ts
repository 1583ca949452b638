/** Adds to a node the services with which an operator edits documents, moves the data, and steers callers and work. */
import * as Layer from "effect/Layer"
import { type NodePart, type NodeSetup, servicesOf } from "../node/NodePart.ts"
import * as Move from "./services/MoveServices.ts"
import * as Workflows from "./services/WorkflowServices.ts"
import { editServices } from "./services/EditServices.ts"
import { bulkEditServices } from "./services/BulkEditServices.ts"
import { restoreServices } from "./services/RestoreServices.ts"
import { AccessServices } from "./services/AccessServices.ts"
import * as Edits from "./data/edits.ts"
import { layerRaftTransport } from "../node/NodeCall.ts"

export const part = (
  { collections, libraryCollections, node }: NodeSetup,
  options: Move.Options
): NodePart => {
  const listed = [...libraryCollections, ...collections.filter((each) => each?.document?.ast)]
  return {
    services: [
      ...editServices,
      ...bulkEditServices,
      ...restoreServices,
      ...servicesOf(AccessServices, Move.MoveServices, Workflows.WorkflowServices)
    ],
    handlers: Layer.mergeAll(
      Edits.layer(listed, node),
      Layer.provide(AccessServices.layer(node), layerRaftTransport),
      Move.layer(options),
      Workflows.layer
    )
  }
}
