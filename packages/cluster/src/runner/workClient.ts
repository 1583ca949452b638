/**
 * Gives background work the `Client` of its node (WF35). A client that the program provides stays, and calls as the
 * node only inside such work: a gateway on the same layer must not.
 */
import { Client } from "@distri/core/Client"
import * as OwnClient from "@distri/core/OwnClient"
import { CurrentPlace, inBackground } from "@distri/rpc/request/Actor"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { PersistedQueueFactory } from "effect/persistence/PersistedQueue"
import { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import { cronPrefix } from "../storage/effectInternals.ts"
import { refuseRepeat } from "../workflows/replay.ts"

const refuseInBody = refuseRepeat("use the Client", "make the call in an activity")

/** Run it before the runner is built, so that the client is open until all work has stopped. */
export const makeLayer = Effect.map(OwnClient.makeForWork(refuseInBody), ({ client, link }) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const [sharding, engine, queues] = [
        yield* Sharding,
        yield* WorkflowEngine,
        yield* PersistedQueueFactory
      ]
      return Context.make(Client, client).pipe(
        Context.add(Sharding, {
          ...sharding,
          registerEntity: linked(sharding.registerEntity, link, ({ type }) => nameOfEntity(type)),
          registerSingleton: linked(
            sharding.registerSingleton,
            link,
            (name) => `the singleton ${name}`
          )
        }),
        Context.add(WorkflowEngine, {
          ...engine,
          register: linked(engine.register, link, ({ _tag }) => `the workflow ${_tag}`)
        }),
        Context.add(PersistedQueueFactory, {
          make: (options) =>
            Effect.map(queues.make(options), (queue) => ({
              ...queue,
              take: taking(queue.take, link, `the queue ${options.name}`)
            }))
        })
      )
    })
  )
)

const nameOfEntity = (type: string) =>
  type.startsWith(cronPrefix)
    ? `the cron job ${type.slice(cronPrefix.length)}`
    : `the entity ${type}`

type Start = (...args: Array<any>) => Effect.Effect<unknown, unknown, unknown>

/** The work that `register` registers gets `link`, its name, and no actor. */
const linked = <F extends Start>(
  register: F,
  link: Context.Context<never>,
  nameOf: (definition: Parameters<F>[0]) => string
) =>
  ((...args) =>
    Effect.updateContext(register(...args), (context: Context.Context<unknown>) =>
      inBackground(Context.merge(context, link), nameOf(args[0]))
    )) as F

/** A job keeps the actor of whoever takes it. */
const taking = <F extends Start>(take: F, link: Context.Context<never>, name: string) => {
  const context = Context.add(link, CurrentPlace, { name, isBackground: true })
  return ((...args) => Effect.provideContext(take(...args), context)) as F
}
