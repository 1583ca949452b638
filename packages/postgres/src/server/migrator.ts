/**
 * Takes the steps of `sql/migration.ts`: the first before the node starts, and the later ones while it serves.
 *
 * Each transaction is one message, so a node that freezes holds no lock, and a pooler may be in between.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Migration from "../sql/migration.ts"
import { format } from "../sql/tables.ts"
import { inSqlTransaction } from "./connection.ts"
import type { Checked, Connector } from "./connector.ts"
import { explain, Failure, lockTimedOut, refused } from "./failure.ts"

interface Found {
  /** The position of the first step that is due. */
  readonly due: number | null
  readonly role: string
  readonly owner: string
  readonly is_owner: boolean
  readonly is_superusers: boolean
  readonly is_published: boolean
}

const find = (connection: Checked, name: string, steps: ReadonlyArray<Migration.Step>) => {
  const sql = `select case ${steps.map(({ isDue }, at) => `when ${isDue} then ${at}`).join(" ")} end as due,
      quote_ident(current_user) as role, relowner::regrole::text as owner, pg_has_role(relowner, 'usage') as is_owner,
      (select rolsuper from pg_roles where oid = relowner) as is_superusers,
      exists (select from pg_publication_tables where schemaname = current_schema() and tablename = 'entries') as is_published
    from pg_class where oid = 'cloud'::regclass`
  return Effect.map(inSqlTransaction(connection, name, sql), ([row]) => row as never as Found)
}

const titleOf = (name: string) => `the migration of the schema ${name} to format ${format}`

const needsOwner = ({ is_superusers, owner, role }: Found) =>
  `only the owner of the tables can do it. Until a node logs that it is done, give one node the role ${owner}${is_superusers ? "" : `, or run "grant ${owner} to ${role}"`}`

const inUse =
  "another session is using the tables, such as a dump, a report or another node's migration; wait for its end"

const issueOf = ({ code, issue }: Failure) => (code === lockTimedOut ? inUse : issue)

/** Takes the first step, if it is due. Returns whether later ones are. */
export const begin = Effect.fnUntraced(function* (connection: Checked, name: string) {
  const title = titleOf(name)
  const found = yield* find(connection, name, [Migration.first, ...Migration.later])
  if (found.due !== 0) return found.due !== null
  if (!found.is_owner) return yield* refused(`${title} cannot begin: ${needsOwner(found)}`)
  yield* inSqlTransaction(connection, name, Migration.sqlOf(Migration.first)).pipe(
    // Each attempt may hold up the other nodes.
    Effect.tapError(() => Effect.sleep(500)),
    Effect.mapError(
      (failure) =>
        new Failure({
          issue: `${title} cannot begin: ${issueOf(failure)}`,
          mayPass: failure.mayPass
        })
    )
  )
  yield* Effect.logInfo(`${title} has begun`)
  if (found.is_published)
    yield* Effect.logWarning(
      `${title} adds columns and keys to published tables, so a subscriber of all tables stops. Once it is done, create the subscriber's tables and its subscription again`
    )
  return true
})

const takeLaterSteps = Effect.fnUntraced(function* (connection: Checked, name: string) {
  const take = (step: Migration.Step) => inSqlTransaction(connection, name, Migration.sqlOf(step))
  const alone = (sql: string) => Effect.mapError(connection.driver.query(sql, [], false), explain)
  // A build waits for all older transactions, and holds up nobody meanwhile.
  if (!connection.isPooled) yield* alone("set lock_timeout = 0")
  for (;;) {
    const found = yield* find(connection, name, Migration.later)
    if (found.due === null) return
    if (!found.is_owner) return yield* refused(needsOwner(found))
    const step = Migration.later[found.due]!
    if (step === Migration.buildKey) {
      // Fails while another node builds, which saves the scan.
      yield* take(step)
      for (const { page } of yield* inSqlTransaction(
        connection,
        name,
        Migration.pagesWithoutDigests
      ))
        yield* take(Migration.addDigests(page as number))
    }
    yield* take(step)
    if (step.build !== undefined)
      yield* Effect.mapError(alone(step.build(`"${name}"`)), (failure) =>
        connection.isPooled && timeouts.has(failure.code)
          ? refused(`${failure.issue}; ${behindPooler}`)
          : failure
      )
  }
})

const timeouts = new Set<string | undefined>(["57014", lockTimedOut])

const behindPooler =
  "behind a pooler, the timeouts of the role apply to the build of an index, so raise them, or connect one node directly"

/** A build that fails is costly, so the attempts get rare. */
const retries = Schedule.jittered(
  Schedule.min([Schedule.exponential("500 millis"), Schedule.spaced("5 minutes")])
)

/** Takes the later steps until the scope closes. Waits for a second at most, which is enough for small tables. */
export const finish = ({ connect }: Connector, name: string) =>
  Effect.flatMap(connect, (connection) => takeLaterSteps(connection, name)).pipe(
    Effect.scoped,
    Effect.tapError((failure) => {
      const log = failure.code === lockTimedOut ? Effect.logInfo : Effect.logWarning
      return log(`${titleOf(name)} will go on later: ${issueOf(failure)}`)
    }),
    Effect.retry(retries),
    Effect.andThen(Effect.logInfo(`${titleOf(name)} is done`)),
    Effect.forkScoped,
    Effect.flatMap((fiber) => Effect.timeoutOption(Fiber.await(fiber), "1 second"))
  )
