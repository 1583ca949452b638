/**
 * Says what a cloud goes through. make.ts lets it `write` two rounds and `leave` work behind, and
 * open.ts checks that with the other functions. Each runs on a node; `parts` has the details.
 */
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { Announce } from "./app/jobs.ts"
import * as Accounts from "./parts/accounts.ts"
import type * as Backups from "./parts/backups.ts"
import { call, same, settled, traceOf } from "./parts/calls.ts"
import * as Documents from "./parts/documents.ts"
import * as Files from "./parts/files.ts"
import * as Jobs from "./parts/jobs.ts"
import * as Outcomes from "./parts/outcomes.ts"
import * as Runs from "./parts/runs.ts"
import * as Search from "./parts/search.ts"

export const write = Effect.fnUntraced(function* (number: number) {
  const accounts = yield* Accounts.write(number)
  const { cookie, identity } = accounts.owner
  yield* call(Announce, `round ${number}`)
  return {
    number,
    accounts,
    search: yield* Search.write(number),
    files: yield* Files.write(number, cookie),
    outcomes: yield* Outcomes.write(number, identity),
    jobs: yield* Jobs.write(number),
    runs: yield* Runs.write(number)
  }
})

type Round = Effect.Success<ReturnType<typeof write>>

/** Leaves two events unhandled, and returns all that a later release has to find. */
export const leave = Effect.fnUntraced(function* (rounds: ReadonlyArray<Round>) {
  yield* call(Announce, "stuck")
  yield* call(Announce, "behind")
  return {
    rounds,
    news: yield* traceOf("news", rounds.length),
    ticks: yield* traceOf("ticks", 1),
    documents: yield* Documents.read
  }
})

/** What `expected.json` has for each cloud. */
export interface Stored extends Effect.Success<ReturnType<typeof leave>> {
  readonly backups: Backups.Stored
  readonly killedAtMs: number
}

/** Checks what is stored and does not change by itself. Returns the number of documents. */
export const check = Effect.fnUntraced(function* (stored: Stored) {
  for (const { jobs } of stored.rounds) yield* Jobs.offerMore(jobs)
  const count = yield* Documents.check(stored.documents)
  for (const { number, accounts, search, files, outcomes } of stored.rounds) {
    yield* Accounts.check(accounts)
    yield* Search.check(search)
    yield* Files.check(files, accounts.owner.cookie)
    yield* Outcomes.check(outcomes, number, accounts.owner.identity)
  }
  return count
})

/** Builds on the old data with new writes, and waits for the work that was under way. */
export const goOn = Effect.fnUntraced(function* (stored: Stored) {
  yield* call(Announce, "new")
  for (const { number, accounts, search } of stored.rounds) {
    yield* Accounts.goOn(accounts)
    yield* Search.goOn(search)
    yield* Files.goOn(number, accounts.owner.cookie)
  }
  for (const { jobs, runs } of stored.rounds) {
    yield* Runs.finish(runs)
    yield* Jobs.finish(jobs)
  }
  yield* checkTicks(stored)
  yield* checkFinished(stored)
})

/** All work is done once, and the files and outcomes are still there. */
export const checkFinished = Effect.fnUntraced(function* (stored: Stored) {
  const news = [...stored.news, "stuck, intact", "behind, intact", "new, intact"]
  same("the events", yield* traceOf("news", news.length), news)
  for (const { number, accounts, files, outcomes, jobs, runs } of stored.rounds) {
    yield* Jobs.checkFinished(jobs)
    yield* Runs.checkFinished(runs)
    yield* Files.check(files, accounts.owner.cookie)
    yield* Outcomes.check(outcomes, number, accounts.owner.identity)
  }
})

/** The cron job goes on, and runs for no time twice. */
const checkTicks = Effect.fnUntraced(function* ({ ticks, killedAtMs }: Stored) {
  const isNew = (time: string) => Date.parse(time) > killedAtMs + 60_000
  const all = yield* settled(traceOf("ticks"), (times) => times.some(isNew))
  assert.ok(all.some(isNew), `the cron job has not gone on: ${all}`)
  same("the earlier ticks", all.slice(0, ticks.length), ticks)
  same("the ticks", all, [...new Set(all)].toSorted())
})
