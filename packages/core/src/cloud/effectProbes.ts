/**
 * Tries the members of `effectInternals.ts` on which safety depends, with values from Effect's public API (OP4).
 *
 * A failed probe stops the node at startup, so each probe here must pass on every version of the peer range.
 * Probes must not use timers, promises or random numbers, because only the first simulation in a process runs them.
 */
import * as Cache from "effect/Cache"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import * as Exit from "effect/Exit"
import * as Logger from "effect/Logger"
import * as Request from "effect/Request"
import * as RequestResolver from "effect/RequestResolver"
import { CurrentHeaders } from "effect/rpc/RpcClient"
import * as Schema from "effect/Schema"
import type { AST } from "effect/SchemaAST"
import { makeEffectCheck, type Probes } from "@distri/rpc/base/effectCheck"
import * as Internals from "@distri/rpc/base/effectInternals"
import { DbRead } from "@distri/functions/DbRead"
import { isPlainFork, trackForks } from "@distri/functions/run/plainForks"

const reachesChildren = () => {
  const leaf = Schema.Literal("leaf")
  const inner = Schema.Union([Schema.Null, Schema.Option(Schema.suspend(() => leaf))])
  const outer = Schema.Struct({
    field: Schema.Record(Schema.String, Schema.Array(Schema.Tuple([inner])))
  })
  let isReached = false
  const visit = (ast: AST): AST => {
    isReached ||= ast === leaf.ast
    const mapped = Internals.mapChildren(ast, visit)
    return mapped._tag === "Suspend" ? mapped.thunk() : mapped
  }
  return visit(outer.ast) !== outer.ast && isReached
}

const knowsBuiltIns = () =>
  Object.entries({
    BigDecimal: Schema.BigDecimal.ast,
    Date: Schema.Date.ast,
    DateTimeUtc: Schema.DateTimeUtc.ast,
    Duration: Schema.Duration.ast,
    Json: Schema.Json.ast,
    Redacted: Schema.Redacted(Schema.String).ast,
    Uint8Array: Schema.Uint8Array.ast,
    isInt: Schema.isInt()
  }).every(([name, annotated]) => Internals.builtInName(annotated) === name)

const decode = (ast: AST, input: unknown) =>
  Schema.decodeUnknownSync(Schema.make<Schema.Codec<unknown>>(ast))(input)

/** The original is used first, so that a copy would inherit whatever it caches. */
const copiesNodes = () => {
  const { ast } = Schema.FiniteFromString
  return decode(ast, "1") === 1 && decode(Internals.withEncoding(ast, undefined), 1) === 1
}

const rebuildsContainers = () => {
  const { ast } = Schema.Struct({
    list: Schema.Array(Schema.String),
    map: Schema.ReadonlyMap(Schema.String, Schema.String),
    record: Schema.Record(Schema.String, Schema.String)
  })
  const given = { list: [], map: new Map(), record: {} }
  const decoded = decode(ast, given) as Record<string, unknown>
  return decoded !== given && Object.entries(given).every(([name, part]) => decoded[name] !== part)
}

const readsLayouts = () =>
  Internals.fieldIdOf(Schema.String.pipe(SchemaBinary.fieldId(7)).ast) === 7 &&
  Internals.isFixedWidth(SchemaBinary.int32.ast) === true

const defaultLoggers = () => Context.get(Context.empty(), Logger.CurrentLoggers)

const addsLoggers = () => {
  let hasLogged = false
  const logger = Logger.make(() => void (hasLogged = true))
  const addAndLog = Effect.withFiber((fiber) => {
    Internals.replaceLoggers(fiber.getRef(Logger.CurrentLoggers), [logger])
    return Effect.logWarning()
  })
  Effect.runSync(Effect.provide(addAndLog, Logger.layer([])))
  const loggers = defaultLoggers()
  return hasLogged && loggers instanceof Set && loggers === defaultLoggers()
}

class IsPlain extends Request.Class<{}, boolean> {}

const recognizesCaches = () => {
  const anyIsPlain = Effect.withFiber((main): Effect.Effect<boolean> => {
    const isPlain: Effect.Effect<boolean> = Effect.withFiber((fiber) =>
      Effect.succeed(isPlainFork(fiber, main))
    )
    const resolver = RequestResolver.make<IsPlain>(([entry]) =>
      Effect.map(isPlain, (answer) => entry.completeUnsafe(Exit.succeed(answer)))
    )
    const cached = Effect.flatten(Effect.cached(isPlain))
    const cache = Cache.make({ capacity: 1, lookup: (_key: number) => isPlain })
    const lookedUp = Effect.flatMap(cache, (made) => Cache.get(made, 0))
    const undelayed = RequestResolver.setDelayEffect(resolver, Effect.void)
    const requested = Effect.request(new IsPlain(), undelayed)
    const answers = Effect.all([cached, lookedUp, requested])
    const context = trackForks(Context.make(DbRead, { meter: { fiber: main } } as never))
    return Effect.map(Effect.provideContext(answers, context), (all) => all.includes(true))
  })
  return !Effect.runSync(anyIsPlain)
}

export const probes: Probes = {
  "its schemas cannot be traversed, so nested secrets and file fields would be missed":
    reachesChildren,
  "its built-in schemas have other ids, so secrets and dates would not be recognized":
    knowsBuiltIns,
  "its schemas cannot be copied, so values would be encoded incorrectly": copiesNodes,
  "its parser returns its input, so runs could share a default": rebuildsContainers,
  "SchemaBinary has other annotations, so message sizes would not be limited": readsLayouts,
  "its set of loggers cannot be extended, so failures and audit logs would not be kept":
    addsLoggers,
  "its caches start their fibers differently, so runs could share the results of db":
    recognizesCaches,
  "RpcClient.CurrentHeaders has another key, so headers would be lost": () =>
    CurrentHeaders.key === Internals.currentHeadersKey
}

export const checkEffect = /* @__PURE__ */ makeEffectCheck("CloudNode.layer", probes)
