/**
 * All that this package uses of Effect beyond its public API: undeclared members, and ids that it does not export.
 * Any release of Effect may change these, so each has a probe in `core/cloud/effectProbes.ts` if safety depends on
 * it (OP4), and otherwise a test.
 *
 * Pages download what they use of this file, so it has no side effects.
 */
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import type * as Fiber from "effect/Fiber"
import type { Scheduler } from "effect/Scheduler"
import type * as Schema from "effect/Schema"
import type { AST, Link } from "effect/SchemaAST"

type Transform = (child: AST) => AST

/** Applies `transform` to the direct children of `ast`, and `ofKey` to a record's keys. Leaves out the encoded side. */
export const mapChildren = (ast: AST, transform: Transform, ofKey = transform): AST =>
  (ast as { recur?: (...each: Array<Transform>) => AST }).recur?.(transform, ofKey) ?? ast

/** A copy of `ast` with another encoding. */
export const withEncoding = (ast: AST, encoding: ReadonlyArray<Link> | undefined): AST =>
  Object.assign(Object.create(Object.getPrototypeOf(ast)), ast, { encoding })

/** The metadata that Effect attaches to its built-in declarations and checks. */
export const representationOf = ({ annotations }: Pick<AST, "annotations">) =>
  (annotations?.["representation"] ?? {}) as { readonly id?: string; readonly payload?: object }

/** The name of one of Effect's own declarations or checks, such as `Date` or `isInt`. Otherwise empty. */
export const builtInName = (annotated: Pick<AST, "annotations">): string => {
  const { id } = representationOf(annotated)
  return typeof id === "string" && id.startsWith("effect/schema/") ? id.slice(14) : ""
}

/** Whether `ast` is the encoded side of `Schema.DateFromString` or a similar schema. */
export const isDateText = ({ annotations }: AST): boolean =>
  /decoded as a Date/.test(String(annotations?.["expected"]))

/** Whether `ast` is the encoded side of `Schema.BigIntFromString` or a similar schema. */
export const isNumberText = (ast: AST): boolean =>
  [ast, ...(ast.checks ?? [])].some(({ annotations }) =>
    /string .* a (finite )?(number|bigint|BigDecimal|Rational|ByteSize|Duration)$/.test(
      String(annotations?.["expected"])
    )
  )

/** What `SchemaBinary.fieldId` has set. */
export const fieldIdOf = ({ context }: AST): unknown =>
  context?.annotations?.["~effect/encoding/SchemaBinary/fieldId"]

/** True for `SchemaBinary.int32` and the like. */
export const isFixedWidth = ({ checks }: AST) =>
  checks?.some(({ annotations }) => annotations?.["~effect/encoding/SchemaBinary/fixedWidth"])

type ToCodec = (schema: Schema.Top) => Schema.Top

/** `toCodecDirect` gives the same bytes with less validation. Destructuring would keep the whole module in a bundle. */
export const toBinaryCodec: ToCodec = (schema) =>
  (
    (SchemaBinary as unknown as { readonly toCodecDirect?: ToCodec }).toCodecDirect ??
    SchemaBinary.toCodec
  )(schema)

/** The key of `RpcClient.CurrentHeaders`. Importing that module would add Effect's RPC client to a page. */
export const currentHeadersKey = "effect/rpc/RpcClient/CurrentHeaders"

/** `RpcMiddleware.layerClient` provides a function under the key of its middleware, with this suffix. */
export const clientSuffix = "/Client"

/** Changes a value of `Logger.CurrentLoggers`, and so every context that has this value. */
export const replaceLoggers = <Logger>(
  loggers: ReadonlySet<Logger>,
  next: ReadonlyArray<Logger>
): void => {
  if (!(loggers instanceof Set)) return
  loggers.clear()
  for (const logger of next) loggers.add(logger)
}

export type AnyFiber = Fiber.Fiber<unknown, unknown>

/** Without these, less time is charged and fewer mistakes are found, but no correct program fails. */
interface FiberInternals {
  evaluate?: (...args: ReadonlyArray<unknown>) => void
  setContext?: (context: unknown) => void
  cache?: { readonly scheduler?: Scheduler }
  readonly children?: () => ReadonlySet<AnyFiber>
  readonly _parent?: AnyFiber
  readonly _observers?: ReadonlyArray<unknown>
  readonly _stack?: ReadonlyArray<Readonly<Record<string, unknown>>>
}

/** From now on, each time that `fiber` resumes, it runs inside `around`. */
export const wrapResumptions = (fiber: AnyFiber, around: (resume: () => void) => void): void => {
  const { evaluate } = fiber as FiberInternals
  if (evaluate === undefined) return
  // V8 would put a closure that is assigned directly among the old objects, and the fiber would outlive its call.
  const wrapped = (...args: Array<unknown>) => around(() => evaluate.apply(fiber, args))
  ;(fiber as FiberInternals).evaluate = wrapped
}

/**
 * Gives `fiber`, but not its children, the scheduler that `wrap` returns. Adding a scheduler to its context would copy
 * all of that context's services.
 */
export const replaceScheduler = (fiber: AnyFiber, wrap: (inner: Scheduler) => Scheduler): void => {
  const own = fiber as unknown as FiberInternals
  const { cache, setContext } = own
  if (cache?.scheduler === undefined || setContext === undefined) return
  const scheduler = wrap(cache.scheduler)
  const keep = () => {
    if (own.cache!.scheduler === cache.scheduler) own.cache = { ...own.cache, scheduler }
  }
  const wrapped = (context: unknown) => {
    setContext.call(fiber, context)
    keep()
  }
  own.setContext = wrapped
  keep()
}

/** Passes the effect that a new `fiber` begins with to `inspect`, before the fiber runs it. */
export const beforeFirstStep = (fiber: AnyFiber, inspect: (effect: unknown) => void): void => {
  const { evaluate } = fiber as FiberInternals
  if (evaluate === undefined) return
  const first = (effect: unknown) => {
    ;(fiber as FiberInternals).evaluate = evaluate
    inspect(effect)
    evaluate.call(fiber, effect)
  }
  ;(fiber as FiberInternals).evaluate = first
}

/** Whether the outermost operation of `effect` is an `Effect.onExit`. */
export const isOnExit = (effect: unknown): boolean =>
  Object(effect)["~effect/Effect/identifier"] === "OnExit"

export const childrenOf = (fiber: AnyFiber): ReadonlySet<AnyFiber> =>
  (fiber as FiberInternals).children?.() ?? new Set()

/** Whether `fiber` has a parent, or an observer besides the caller's, such as the scope of `Effect.forkIn`. */
export const isAwaited = (fiber: AnyFiber, ownObservers: number): boolean => {
  const { _observers: observers = [], _parent: parent } = fiber as FiberInternals
  return parent !== undefined || observers.length > ownObservers
}

/** The kinds of the outermost `count` frames of `fiber`, each followed by a space. */
export const framesOf = (fiber: AnyFiber, count: number): string => {
  let frames = ""
  // oxlint-disable-next-line eslint/no-underscore-dangle -- the name is that of Effect
  for (const frame of (fiber as FiberInternals)._stack?.slice(0, count) ?? [])
    frames += `${String(frame["~effect/Effect/identifier"])} `
  return frames
}

/** Whether the outermost of `frames` is an `Effect.onExit`. */
export const awaitsExit = (frames: string): boolean => frames.startsWith("OnExit ")
