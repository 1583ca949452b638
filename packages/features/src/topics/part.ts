/** Gives a node its `Topics`, and the services that steer consumers. Until the cloud has an event or a consumer, that starts no fiber. */
import * as Context from "effect/Context"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Tree from "@distri/store/tree/Tree"
import { Halt } from "@distri/rpc/base/Halt"
import type { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { CurrentPlace, withoutActor } from "@distri/rpc/request/Actor"
import { emptyPayloadIssue } from "@distri/rpc/service/strictJson"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import * as Tracing from "@distri/rpc/wire/Tracing"
import * as Limits from "@distri/functions/limits"
import { queriesFor, type Services } from "@distri/functions/node/serve"
import * as Host from "@distri/functions/Host"
import { type Definition, Topics } from "@distri/functions/Topics"
import * as Consumer from "./consumer.ts"
import { addEvent, consumers, Events } from "./storage.ts"
import * as Upkeep from "./upkeep.ts"
import { type NodePart, type NodeSetup, servicesOf } from "../node/NodePart.ts"
import * as Consumers from "./ConsumerServices.ts"

export const part = ({ node, services }: NodeSetup): NodePart => ({
  services: servicesOf(Consumers.ConsumerServices),
  provides: Layer.effect(Topics, make(node, services)),
  handlers: Consumers.layer(node)
})

const make = Effect.fnUntraced(function* (node: string, offered: Services) {
  const host = yield* Host.make(node)
  const { guard } = yield* Halt
  const fork = yield* FiberSet.makeRuntime<ReplicatedLog>()
  let isInUse = false
  host.onState(({ collections }) => {
    if (isInUse || !(Tree.get(collections, Events.collection) ?? Tree.get(collections, consumers)))
      return
    isInUse = true
    fork(Effect.andThen(Effect.yieldNow, guard(Effect.scoped(Upkeep.run(host)))))
  })

  const schemas = new Map<string, Definition["schema"]>()
  let waiters: Waiters | undefined
  const consume = Effect.fnUntraced(function* (definition: Definition) {
    schemas.set(definition.topic, definition.schema)
    const { hasConsumer, wakeOf } = (waiters ??= makeWaiters(host))
    const wake = yield* wakeOf(definition)
    const own = Tracing.withoutSpan(yield* Effect.context<never>())
    const name = `the consumer ${definition.topic}/${definition.name}`
    const context = Context.merge(
      Context.add(withoutActor(own), CurrentPlace, { name, isBackground: true, isConsumer: true }),
      yield* queriesFor(name, offered, Context.merge(host.context, own))
    )
    yield* Consumer.start({ ...definition, host, context, hasConsumer }, wake, guard)
  })

  return Topics.of({
    context: host.context,
    offered,
    schemas,
    consume,
    publish: (write, topic, schema, event) => {
      schemas.set(topic, schema)
      const issue = emptyPayloadIssue(schema.ast, event)
      const json = issue
        ? Result.fail(issue)
        : jsonText(schema).encodeWithin(event, Limits.documentBytes.max)
      if (Result.isFailure(json) && typeof json.failure === "number")
        return Effect.die(Limits.errorOf(`the topic ${topic}`, Limits.documentBytes))
      return Result.isSuccess(json)
        ? Effect.orDie(Effect.asVoid(write(Events, addEvent(host.newId(), topic, json.success))))
        : Effect.die(new Error(`an event does not fit the schema of ${topic}: ${json.failure}`))
    }
  })
})

type Waiters = ReturnType<typeof makeWaiters>

/** `wakeOf` returns a latch that opens whenever the consumer's topic gets an event, until the scope closes. */
const makeWaiters = (host: Host.Host) => {
  const byTopic = new Map<unknown, Map<string, Latch.Latch>>()
  const changed = new Set<unknown>()
  host.onChanges({
    push: (_, changes) => {
      for (const change of changes)
        if (change.kind === "added" && change.collection === Events.collection)
          changed.add(change.after!.document["topic"])
    },
    reset: () => byTopic.forEach((_, topic) => changed.add(topic))
  })
  host.onState(() => {
    for (const topic of changed) byTopic.get(topic)?.forEach((latch) => latch.openUnsafe())
    changed.clear()
  })
  const wakeOf = ({ name, topic }: Definition) =>
    Effect.acquireRelease(
      Effect.sync(() => {
        const ofTopic = byTopic.get(topic) ?? new Map<string, Latch.Latch>()
        if (ofTopic.has(name))
          throw new Error(
            `this node has two consumers of ${topic} that are named "${name}", and each would miss the events of the other; give each its own name`
          )
        const latch = Latch.makeUnsafe()
        byTopic.set(topic, ofTopic.set(name, latch))
        return latch
      }),
      () => Effect.sync(() => byTopic.get(topic)!.delete(name))
    )
  const hasConsumer = (topic: string, name: string) => byTopic.get(topic)?.has(name) === true
  return { hasConsumer, wakeOf }
}
