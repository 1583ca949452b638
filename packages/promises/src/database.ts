/** Gives the collections, documents and transactions of a `Client` the methods of `CloudDatabase.ts`. */
import type { LazyClient } from "@distri/core/client/LazyClient"
import type { Transaction } from "@distri/database/collection/Transaction"
import * as Options from "@distri/rpc/base/Options"
import * as Effect from "effect/Effect"
import { constVoid, identity } from "effect/Function"
import * as Option from "effect/Option"
import * as Record from "effect/Record"
import * as Stream from "effect/Stream"
import type { Cloud } from "./Cloud.ts"
import type { Abortable, CloudTransaction } from "./CloudDatabase.ts"
import { collectionMethods, documentsMethods } from "./methods.ts"
import { Runner } from "./runner.ts"

const checkOptions = Options.checker<Abortable>("this method", { signal: true })

/** Returns the signal, for a method that has no other option. */
export const checkAbortable = (options: Abortable | undefined) => {
  checkOptions(options)
  return options?.signal
}

export const makeDatabase = (
  { database, pin }: LazyClient["Service"],
  runner: Runner
): Pick<Cloud, "collection" | "documents" | "transaction"> => ({
  collection: (definition) => {
    let made: object | undefined
    const members = Effect.map(database, ({ collection }) => (made ??= collection(definition)))
    return wrap(runner, pin, members, collectionMethods)
  },
  documents: wrap(
    runner,
    pin,
    Effect.map(database, ({ documents }) => documents),
    documentsMethods
  ),
  transaction: (body, { signal, ...options } = {}) =>
    runner.promise(
      () =>
        Effect.flatMap(database, ({ transaction }) =>
          transaction((tx) => attempt(tx, body), options)
        ).pipe(pin),
      signal
    )
})

/** The methods that return a stream, and whether it is endless. */
const streams: Readonly<Record<string, boolean>> = {
  migrate: false,
  stream: false,
  watch: true,
  live: true
}

const wrap = (
  runner: Runner,
  pin: LazyClient["Service"]["pin"],
  members: Effect.Effect<object, unknown>,
  optionsAt: Readonly<Record<string, number>>
) =>
  Record.map(optionsAt, (at, name) => (...args: Array<unknown>) => {
    const options = args[at] as Abortable | undefined
    const result = Effect.map(members, (all): never => {
      const member: unknown = Reflect.get(all, name)
      if (typeof member === "function") return member(...args.map(forClient(at))) as never
      checkAbortable(options)
      return member as never
    })
    return name in streams
      ? runner.iterable(() => Stream.unwrap(result), options?.signal, streams[name])
      : runner.promise(
          () => Effect.map(pin(Effect.flatten(result)), withoutOption),
          options?.signal
        )
  }) as never

const forClient = (optionsAt: number) => (argument: unknown, at: number) => {
  if (at !== optionsAt || typeof argument !== "object" || argument === null) return argument
  const { signal: _, ...options } = argument as Record<string, unknown>
  const { onUndecodable } = options
  return typeof onUndecodable === "function"
    ? {
        ...options,
        onUndecodable: (error: unknown) => Effect.promise(async () => onUndecodable(error))
      }
    : options
}

const withoutOption = (result: unknown) =>
  Option.isOption(result) ? Option.getOrUndefined(result) : result

type Method = (...args: Array<unknown>) => Effect.Effect<unknown, unknown>

/**
 * Runs `body` once. An error of the database ends the attempt from outside. What `body` awaits then rejects,
 * so that its `finally` blocks run.
 */
const attempt = Effect.fnUntraced(function* <A>(
  tx: Transaction,
  body: (tx: CloudTransaction) => A | PromiseLike<A>
) {
  const runner = new Runner(yield* Effect.context<never>())
  const steps: Array<Promise<unknown>> = []
  const promised = (methods: object) =>
    Record.map(methods as Record<string, Method>, (method) => (...args: Array<unknown>) => {
      const step = runner.promise(() => Effect.map(method(...args), withoutOption))
      steps.push(step)
      return step
    })
  const { collection, ...untyped } = tx
  const run = async () => {
    const result = await body({
      ...promised(untyped),
      collection: (definition) => promised(collection(definition))
    } as CloudTransaction)
    // A step that was not awaited belongs to the transaction too, and so does its error.
    await Promise.all(steps)
    return result
  }
  const end = Effect.sync(() => {
    // `body` may have begun several steps, and stop at the first that rejects.
    for (const step of steps) step.catch(constVoid)
    runner.close(new Error("the transaction has ended; use tx only inside its function"))
  })
  return yield* Effect.ensuring(Effect.tryPromise({ try: run, catch: identity }), end)
})
