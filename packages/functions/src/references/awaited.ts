import * as Context from "effect/Context"

/**
 * Whether a write may refer to this missing document. An import or a restore takes many mutations, and no order of
 * them suits a circle of references. So it checks beforehand that its input has each such document.
 */
export const IsAwaited = Context.Reference<(collection: string, id: string) => boolean>(
  "@distri/core/IsAwaited",
  { defaultValue: () => () => false }
)
