/** Shows the simulator each value that passes between a program and Distri in a query, a mutation or a consumer. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"

type Run = Effect.Effect<unknown, unknown>

/** Makes a call in the place of its caller. `name`: "the handler of Post", or "db(posts).get". */
export type Intermediary = (
  name: string,
  call: (...args: ReadonlyArray<any>) => Run,
  args: ReadonlyArray<unknown>
) => Run

/** `handler` gets Distri's calls of the program, and `db` the program's calls of `db`, `publish` and `offer`. */
export const Witness = Context.Reference<Record<"handler" | "db", Intermediary> | undefined>(
  "@distri/core/functions/Witness",
  { defaultValue: () => undefined }
)

/** It looks for a witness when it is called, so that a run without one takes no further step. */
export const witnessed = <F extends (...args: never) => unknown>(
  kind: "handler" | "db",
  name: string,
  call: F
): F =>
  ((...args: never) => {
    const witness = Fiber.getCurrent()?.getRef(Witness)
    return witness === undefined ? call(...args) : witness[kind](name, call as never, args)
  }) as F
