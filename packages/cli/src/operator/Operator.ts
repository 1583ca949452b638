/** What `distri workflows` and `distri queues` share: their calls, flags, lists, and actions on many items. */
import { ActionRefused, Client, NotAuthorized, SummarizeWork, WorkNotFound } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { booleanFlag, countFlag } from "../terminal/Flags.ts"
import {
  type Columns,
  formatNumber,
  JsonFlag,
  note,
  notFound,
  plural,
  report,
  reportAll
} from "../terminal/Output.ts"
import { failCommand, StandardStreams } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"

export const summary = Client.use(({ call }) => call(SummarizeWork, undefined))

/** Gives the errors of a command their cure. `names` has the workflow or queue that the user has typed. */
export const explainErrors = <A, E, R>(
  command: Effect.Effect<A, E, R>,
  names: { readonly workflow?: string | undefined; readonly queue?: string } = {}
) =>
  Effect.tapError(command, (error) => {
    if (error instanceof NotAuthorized)
      return failCommand(
        `${error.reason}; if the cloud has a key, DISTRI_KEY must name it, and not a client key`
      )
    if (!(error instanceof WorkNotFound)) return Effect.void
    return Effect.all([
      suggestName("workflow", names.workflow),
      suggestName("queue", names.queue)
    ]).pipe(Effect.asVoid)
  })

/** Fails with the most similar name if the cloud does not know `name`. */
const suggestName = Effect.fnUntraced(function* (kind: "workflow" | "queue", name?: string) {
  if (name === undefined) return
  const known = (yield* summary)[`${kind}s`].map((one) => one.name)
  if (!known.includes(name)) yield* notFound(kind, name, known)
})

/** Prints the next steps to stderr, below the result. A script that asks for JSON has no use for them. */
export const noteHints = Effect.fnUntraced(function* (hints: ReadonlyArray<string>) {
  if (hints.length > 0 && !(yield* JsonFlag)) yield* Effect.forEach(["", ...hints], note)
})

export const parseState = <State extends string>(text: string, states: ReadonlyArray<State>) =>
  states.includes(text as State) ? Effect.succeed(text as State) : notFound("state", text, states)

/** The most items that the services return at once. */
const pageMax = 1000

/** Streams the first `limit` items of a service that returns pages. */
export const paginate = <A, E, R>(
  limit: number,
  fetch: (page: {
    readonly limit: number
    readonly cursor?: string
  }) => Effect.Effect<readonly [items: ReadonlyArray<A>, next: string | undefined], E, R>
) =>
  Stream.paginate({}, (position) =>
    Effect.map(fetch({ limit: Math.min(limit, pageMax), ...position }), ([items, cursor]) => [
      items,
      cursor === undefined ? Option.none() : Option.some({ cursor })
    ])
  ).pipe(Stream.take(limit))

const ttyItemsMax = 20

export const limitFlag = (items: string) =>
  countFlag("limit", `At most N ${items}. Default: ${ttyItemsMax} on a terminal, and all in a pipe`)

/** Prints a list as a table, or page by page as JSON. `what` names its items, as in "failed jobs". */
export const reportList = Effect.fnUntraced(function* <A, E, R, E2, R2>(list: {
  readonly what: string
  readonly limit: number | undefined
  readonly items: (limit: number) => Stream.Stream<A, E, R>
  readonly total: Effect.Effect<number, E2, R2>
  readonly columns: (items: ReadonlyArray<A>) => Columns<A>
}) {
  const isLimitedForTty = list.limit === undefined && (yield* StandardStreams).stdout.isTTY
  const items = list.items(isLimitedForTty ? ttyItemsMax : (list.limit ?? Infinity))
  const batches = (yield* JsonFlag)
    ? Stream.chunks(items)
    : Stream.fromEffect(Stream.runCollect(items))
  let shown = 0
  yield* Stream.runForEach(batches, (batch: ReadonlyArray<A>) => {
    shown += batch.length
    return reportAll(batch, list.columns(batch))
  })
  if (shown === 0) return yield* note(`there are no ${list.what}`)
  const total = isLimitedForTty && shown === ttyItemsMax ? yield* list.total : shown
  if (total > shown)
    yield* note(`${shown} of ${formatNumber(total)} ${list.what}; --limit N or a pipe shows more`)
})

export type Action = "cancel" | "retry" | "delete"

const presentTense = { cancel: "cancelling", retry: "retrying", delete: "deleting" } as const
export const pastTense = { cancel: "cancelled", retry: "retried", delete: "deleted" } as const

export const yes = booleanFlag(
  "yes",
  "Confirms --state. Without it, the command only counts the matches"
)

/** Fails without `--yes` (CM14). `what` is a number with its noun. */
export const requireConfirmation = (action: Action, what: string, yes: boolean) =>
  yes ? Effect.void : failCommand(`this would ${action} ${what}; confirm with --yes`)

export const reportCount = (action: Action, count: number, noun: string) =>
  report({ action, count }, `${pastTense[action]} ${plural(count, noun)}`)

const actionsInFlightMax = 16

/**
 * Applies `act` to each item, and reports how many it has changed, also if an error ends it early. Skips an
 * item that is gone. One that refuses does not stop the others, but fails the command at the end (CM14).
 */
export const actOnEach = Effect.fnUntraced(function* <A, E, R, E2, R2>(
  {
    action,
    noun,
    total
  }: { readonly action: Action; readonly noun: string; readonly total: number },
  items: Stream.Stream<A, E, R>,
  act: (item: A) => Effect.Effect<unknown, E2 | ActionRefused | WorkNotFound, R2>
) {
  let [changed, missing, refused, firstRefusal] = [0, 0, 0, ""]
  const actOnOne = (item: A) =>
    act(item).pipe(
      Effect.map(() => void (changed += 1)),
      Effect.catchIf(Schema.is(WorkNotFound), () => Effect.sync(() => (missing += 1))),
      Effect.catchIf(Schema.is(ActionRefused), ({ message }) =>
        Effect.sync(() => {
          refused += 1
          firstRefusal ||= message
        })
      )
    )
  yield* Progress.ofItems(
    Stream.mapEffect(items, actOnOne, { concurrency: actionsInFlightMax, unordered: true }),
    presentTense[action],
    total
  ).pipe(Stream.runDrain, Effect.ensuring(Effect.suspend(() => reportCount(action, changed, noun))))
  if (missing > 0) yield* note(`skipped ${plural(missing, noun)} that could not be found again`)
  if (refused > 0)
    yield* failCommand(`could not ${action} ${plural(refused, noun)}; the first: ${firstRefusal}`)
}, Effect.scoped)
