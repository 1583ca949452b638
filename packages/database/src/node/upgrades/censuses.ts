/** Starts the `Census` of a definition when it is first needed, and feeds it. A node that needs none pays nothing. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import type { Any } from "../../collection/schema/Step.ts"
import { Census } from "./census.ts"
import type { ReplicaReader } from "../replica/replica.ts"

/** A read of a handler that had to upgrade documents to find its result. */
export interface SlowRead {
  readonly handler: string
  readonly collection: string
  readonly fields: ReadonlyArray<string>
  /** The most documents that it has examined for that. */
  readonly examined: number
}

export interface Censuses {
  /** Undefined if the program makes ever new definitions of that collection. */
  readonly of: (definition: Any) => Census | undefined
  /** Like `of`, but starts none. */
  readonly running: (definition: Any) => Census | undefined
  /** By handler and collection. A rehearsal reports them. */
  readonly slowReads: Map<string, SlowRead>
}

const definitionsMax = 4

type Host = Pick<ReplicaReader, "current" | "onChanges" | "onState" | "run">

/** `context` is that in which the database is built. */
export const make = (host: Host, context: Context.Context<never>): Censuses => {
  const byCollection = new Map<string, Map<Any, Census>>()
  const all: Array<Census> = []
  const follow = () => {
    host.onChanges({
      push: (_, changes) => {
        for (const change of changes)
          for (const census of byCollection.get(change.collection)?.values() ?? [])
            if (change.kind === "dropped") census.restart(change.index)
            else census.push(change)
      },
      reset: (version) => all.forEach((census) => census.restart(version))
    })
    host.onState(() => all.forEach((census) => census.onState()))
  }
  const start = (definition: Any) => {
    const others = byCollection.get(definition.collection) ?? new Map<Any, Census>()
    if (others.size >= definitionsMax) return undefined
    if (all.length === 0) follow()
    const census = new Census(definition, { ...host, clock: Context.get(context, Clock.Clock) })
    byCollection.set(definition.collection, others.set(definition, census))
    all.push(census)
    Effect.runForkWith(context)(Effect.forkIn(census.run, Context.getUnsafe(context, Scope.Scope)))
    return census
  }
  const running = (definition: Any) => byCollection.get(definition.collection)?.get(definition)
  return {
    of: (definition) => running(definition) ?? start(definition),
    running,
    slowReads: new Map()
  }
}
