/**
 * Events between services. An event commits with the mutation that publishes it, and each consumer of its topic
 * handles it later, in the order of the commits.
 *
 * ```ts
 * class Deleted extends Topic.make("Deleted", Schema.Struct({ id: Schema.String })) {}
 *
 * const remove = Remove.toLayer(function* ({ id }) {
 *   yield* db(Articles).delete(id)
 *   yield* Deleted.publish({ id })
 * })
 * const cascade = Deleted.consume("cascade", function* ({ id }) {
 *   const { matched } = yield* db(Comments).deleteAll({ article: id }, { limit: 1000 })
 *   if (matched === 1000) yield* Deleted.publish({ id })
 * })
 * const Node = cascade.pipe(Layer.provideMerge(CloudNode.layer(Api, options)), Layer.provide(remove))
 * ```
 *
 * A page may import this file, so it has only the definition. The node supplies the rest (`features/topics/part.ts`).
 */
import type * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type { Database } from "@distri/database/node/Database"
import * as Options from "@distri/rpc/base/Options"
import type { DbRead } from "./DbRead.ts"
import { DbWrite } from "./DbWrite.ts"
import {
  type Bypass,
  type Steps,
  toHandler,
  type Unless,
  type WithoutMistake
} from "./definition.ts"
import { witnessed, witnessedWrite } from "./witness.ts"
import { type EventInfo, Topics } from "./Topics.ts"

export type { EventInfo }

/** Also of a union, such as `isOld ? Effect.void : write`. */
type YieldedBy<Body> = Body extends Steps<infer Y, unknown> ? Y : never

/** Without `Effect.void`, which holds no work. */
type ResultOf<Body> = Body extends Steps<unknown, infer A> ? Exclude<A, Effect.Effect<void>> : never

/** @category configuration */
export interface ConsumeOptions {
  /** Says that this consumer is no other under a new name, so that it may handle all retained events. */
  readonly from?: "oldest" | undefined
}

/** The class that `make` returns. It is never instantiated. @category models */
export interface Topic<Name extends string, S extends Schema.Top> {
  new (_: never): {}
  readonly topic: Name
  readonly schema: S
  /**
   * Adds an event, exactly if the mutation or consumer that calls this commits. It is one of their writes, and
   * conflicts with nothing. An event that does not fit the schema, or has over 512 KiB as JSON, is a defect.
   */
  readonly publish: (event: S["Type"]) => Effect.Effect<void, never, DbWrite>
  /**
   * Runs the consumer `name`. Provide the node to this layer. Of the nodes that have it, one at a time handles the
   * events, in order. A new name begins with the oldest event that the topic still has. If the topic has a consumer
   * that this node lacks, that may be a rename, which would apply events twice. The node then starts only with
   * `from: "oldest"`.
   *
   * The handler is like that of a mutation: its writes commit once, with the consumer's position. It may run more
   * than once for an event, so any other effect happens at least once. If it fails, or takes over a minute, it is
   * retried without end, and later events wait.
   */
  readonly consume: <Body extends Steps<Effect.Effect<any, any, any>, unknown>>(
    name: string,
    handler: ((event: S["Type"], info: EventInfo) => Body) &
      NoInfer<WithoutMistake<ResultOf<Body>>>,
    options?: ConsumeOptions
  ) => Unless<
    YieldedBy<Body>,
    Bypass,
    "a consumer reaches the database only through db",
    Layer.Layer<
      never,
      never,
      Database | Exclude<Effect.Services<YieldedBy<Body>>, DbRead | DbWrite>
    >
  >
}

/**
 * Defines a topic. Its name and those of its consumers are stored: a letter, then up to 59 letters, digits, `_`, `-`
 * or `.`.
 *
 * @category constructors
 */
export const make = <const Name extends string, S extends Schema.Codec<unknown, unknown>>(
  topic: Name,
  schema: S,
  options?: never
): Topic<Name, S> => {
  checkName("a topic", topic)
  if (!Schema.isSchema(schema))
    throw new TypeError(
      `Topic.make takes a name and the schema of an event: Topic.make("${topic}", Schema.Struct({ id: Schema.String }))`
    )
  checkMake(options)
  const add = witnessed("db", `${topic}.publish`, (event: unknown) =>
    DbWrite.use((write) => Topics.use((topics) => topics.publish(write, topic, schema, event)))
  )
  const publish = witnessedWrite(`${topic}.publish`, add)
  const consume = (
    name: string,
    body: (event: unknown, info: EventInfo) => unknown,
    options?: ConsumeOptions
  ) => {
    checkName(`a consumer of ${topic}`, name)
    if (typeof body !== "function")
      throw new TypeError(`write ${topic}.consume("${name}", function* (event) { ... })`)
    checkConsume(options)
    const handler = (event: unknown, info: EventInfo) =>
      toHandler((each) => body(each, info), `the consumer ${name}`)(event)
    // `Layer.fresh`, so that each node of one program runs it.
    return Layer.fresh(
      Layer.effectDiscard(
        Topics.use((topics) => topics.consume({ ...options, topic, name, schema, handler }))
      )
    )
  }
  // A function, so that a class can extend it and inherit these as static members.
  return Object.assign(function () {}, { topic, schema, publish, consume }) as never
}

const checkMake = Options.checker<{}>("Topic.make", {})
const checkConsume = Options.checker<ConsumeOptions>("consume", { from: Options.oneOf("oldest") })

/** The id of a consumer has both names, and at most 128 bytes. */
const checkName = (what: string, name: unknown) => {
  if (typeof name !== "string" || !/^[A-Za-z][\w.-]{0,59}$/.test(name))
    throw new TypeError(
      `the name of ${what} is a letter, then up to 59 letters, digits, "_", "-" or ".", and not ${typeof name === "string" ? `"${name}"` : `a ${typeof name}`}`
    )
}
