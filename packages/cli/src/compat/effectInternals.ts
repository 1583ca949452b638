/** Recognizes Effect's definitions by their private type ids, because most have no public guard. */
import * as Predicate from "effect/Predicate"

type TypeId =
  | "cluster/Entity"
  | `workflow/${"Activity" | "DurableDeferred" | "DurableQueue" | "Workflow"}`

/** By type id, so that the command starts without loading Effect's cluster. */
export const hasTypeId =
  <A>(id: TypeId) =>
  (value: unknown): value is A =>
    Predicate.hasProperty(value, `~effect/${id}`)
