/**
 * Hands mails to the option `mail`, and again if that fails or its node dies (AC27, AC35).
 *
 * A mail is a document until it is sent. Its node makes the first attempt at once. Each later one is made by the node
 * that first raises `attempts`, once the mail is `due`. It is no `Queue`, since accounts need no `ClusterDistri`.
 *
 * The collection is a stored format. `sealed` is the mail as JSON, encrypted, because its link logs in.
 */
import { Client } from "@distri/core/Client"
import * as OwnClient from "@distri/core/OwnClient"
import { Simulator } from "@distri/core/cloud/Simulator"
import * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import { RawDatabase, rawOf } from "@distri/database/node/RawDatabase"
import { maskCause } from "@distri/features/monitoring/failures/output"
import { inBackground } from "@distri/rpc/request/Actor"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { randomUUID } from "node:crypto"
import type { Mail } from "./BetterAuth.ts"
import * as DevMails from "./devMails.ts"
import { seal, unseal } from "./secrets.ts"
import type { Settings } from "./settings.ts"

export class Outbox extends Context.Service<Outbox, (mail: Mail) => Effect.Effect<unknown>>()(
  "@distri/better-auth/Outbox"
) {}

const Waiting = Schema.Struct({
  _id: Schema.String,
  kind: Schema.String,
  sealed: Schema.String,
  /** Those that have begun. */
  attempts: Schema.Int,
  due: Schema.Date,
  expiresAt: Schema.Date
})
type Waiting = typeof Waiting.Type

export const Mails = Collection.make("distri-auth-mails", {
  document: Waiting,
  indexes: [{ name: "due", keys: ["due"] }],
  expires: "expiresAt"
})

/** They take about an hour, which is as long as a link holds by default. */
const attemptsMax = 20
const waitMs = (attempts: number) => Math.min(1000 * 2 ** (attempts - 1), 300_000)
const attemptMaxMs = 60_000
/** An attempt without an outcome after so long has died with its node. */
const leaseMs = attemptMaxMs + 10_000
/** For a cloud that was stopped, or is restored from a backup. */
const keepMs = 86_400_000
/** Retries that a node makes at a time. */
const concurrency = 16

const after = (ms: number) => Effect.map(Clock.currentTimeMillis, (now) => new Date(now + ms))

export const make = Effect.fnUntraced(function* (settings: Settings) {
  if (settings.isDev) {
    const keep = yield* DevMails.makeKeeper(settings.secrets())
    return Outbox.of((mail) =>
      Effect.andThen(
        Effect.logInfo(`mail to ${mail.to}: ${mail.subject}\n${mail.text}`),
        keep(mail)
      )
    )
  }
  if (settings.options.mail !== undefined) return yield* makeStored(settings)
  return Outbox.of(({ kind }) =>
    Effect.logError(
      `an email of the kind ${kind} was not sent: BetterAuth.make lacks the option mail`
    )
  )
})

const makeStored = Effect.fnUntraced(function* (settings: Settings) {
  const { client, link } = yield* OwnClient.makeForWork()
  const ofNode = Context.merge(yield* Effect.context<Database>(), Context.add(link, Client, client))
  const sending = yield* FiberSet.make()
  yield* Effect.addFinalizer(() => Effect.timeoutOption(FiberSet.awaitEmpty(sending), "5 seconds"))
  const fork = (work: Effect.Effect<unknown, never, Database>) =>
    FiberSet.run(sending, work, { startImmediately: true })

  const startRetries = yield* retryWhenDue(settings, fork).pipe(
    Effect.setContext(inBackground(ofNode, "a hook of better-auth")),
    Effect.forkIn(yield* Effect.scope),
    Effect.cached
  )
  // A rehearsal must not send the mails of its backup.
  if ((yield* Simulator) === undefined) yield* startRetries

  return Outbox.of(
    Effect.fnUntraced(function* (mail) {
      const waiting: Waiting = {
        _id: randomUUID(),
        kind: String(mail.kind),
        sealed: seal(settings.secrets(), JSON.stringify(mail)),
        attempts: 1,
        due: yield* after(leaseMs),
        expiresAt: yield* after(keepMs)
      }
      const storing = yield* fork(store(waiting))
      // No request waits for its mail, since that time would tell whether an address has an account.
      yield* fork(attempt(waiting, deliver(settings, mail), Fiber.await(storing)))
      yield* startRetries
      yield* Fiber.await(storing)
    }) as never
  )
})

const mails = Database.useSync((database) => Collection.over(rawOf(database).documents, Mails))

const store = (waiting: Waiting) =>
  Effect.flatMap(mails, ({ add }) => add(waiting)).pipe(
    Effect.catch(({ message }) =>
      Effect.logError(`an email of the kind ${waiting.kind} may get only one attempt: ${message}`)
    )
  )

const deliver = ({ options }: Settings, mail: Mail) =>
  Effect.suspend((): Effect.Effect<unknown, unknown> => {
    const sent = options.mail!(mail)
    return Effect.isEffect(sent) ? (sent as never) : Effect.promise(async () => sent)
  }).pipe(Effect.catchCause((cause) => Effect.failCause(maskCause(cause, secretsOf(mail)))))

/** The error of a mail service may quote the link, or only a token or a code. */
const secretsOf = ({ subject, text, url }: Mail) => {
  const words: ReadonlyArray<string> = `${url} ${subject} ${text}`.match(/[\w-]{4,}/g) ?? []
  const codes = words.filter((word) => word.length >= 16 || /\d|.[A-Z]/.test(word))
  return url ? [String(url), ...codes] : codes
}

/** If its outcome cannot be stored, the mail becomes due at the end of the lease. */
const attempt = Effect.fnUntraced(function* (
  { _id, attempts, kind }: Waiting,
  delivery: Effect.Effect<unknown, unknown>,
  stored: Effect.Effect<unknown> = Effect.void
) {
  const exit = yield* Effect.exit(
    Effect.raceFirst(delivery, Effect.delay(Effect.fail("no answer in a minute"), attemptMaxMs))
  )
  const isLast = attempts >= attemptsMax
  if (exit._tag === "Failure")
    yield* Effect.logWithLevel(isLast ? "Error" : "Warn")(
      `an email of the kind ${kind} was not sent, and ${isLast ? "has failed permanently" : "will be retried"}`,
      exit.cause
    )
  yield* stored
  const collection = yield* mails
  if (exit._tag === "Success" || isLast) return yield* Effect.ignore(collection.delete(_id))
  const due = yield* after(waitMs(attempts))
  yield* Effect.ignore(collection.updateOne({ _id, attempts }, { set: { due } }))
})

const retry = Effect.fnUntraced(function* (settings: Settings, waiting: Waiting) {
  const { _id, attempts, sealed } = waiting
  const set = { attempts: attempts + 1, due: yield* after(leaseMs) }
  const { matched } = yield* (yield* mails).updateOne({ _id, attempts }, { set })
  if (matched === 0) return
  // The mail itself may be what ends the nodes.
  if (attempts >= attemptsMax) return yield* attempt(waiting, Effect.fail("its node has died"))
  const json = unseal(settings.secrets(), sealed)
  const delivery = json
    ? deliver(settings, JSON.parse(json))
    : Effect.fail("this node lacks the secret that has encrypted it")
  yield* attempt({ ...waiting, ...set }, delivery)
})

/** Sleeps until a mail is due, so an idle node does not poll. */
const retryWhenDue = (
  settings: Settings,
  fork: (
    work: Effect.Effect<unknown, never, Database>
  ) => Effect.Effect<Fiber.Fiber<unknown>, never, Database>
) =>
  Effect.gen(function* () {
    const { documents } = yield* RawDatabase
    const query = { collection: Mails.collection, sort: [["due", 1]] } as const
    const due = yield* documents.live(query, { limit: concurrency, consistency: "local" }).pipe(
      Stream.switchMap(({ found }) =>
        Stream.fromEffect(onceDue(found.map(({ document }) => document as Waiting)))
      ),
      Stream.take(1),
      Stream.runCollect
    )
    const fibers = yield* Effect.forEach(due.flat(), (waiting) =>
      fork(retry(settings, waiting).pipe(Effect.catch(() => Effect.sleep("1 second"))))
    )
    yield* Fiber.awaitAll(fibers)
  }).pipe(
    // The collection is created after the start, and the cloud may be away.
    Effect.retry(Schedule.spaced("1 second")),
    Effect.forever
  )

const onceDue = Effect.fnUntraced(function* (sorted: ReadonlyArray<Waiting>) {
  if (sorted[0] === undefined) return yield* Effect.never
  const first = sorted[0].due.getTime()
  yield* Effect.sleep(Math.max(0, first - (yield* Clock.currentTimeMillis)))
  const now = Math.max(first, yield* Clock.currentTimeMillis)
  return sorted.filter(({ due }) => due.getTime() <= now)
})
