/** A destination in memory, and the check of every point at which a move can be killed. */
import { Backup, Client } from "@distri/core"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Steps from "../../src/move/steps.ts"

export interface Target<R = never> {
  /** Connects until the scope closes. */
  readonly open: Effect.Effect<Steps.Destination<unknown>, Error, Scope.Scope>
  /** The ids in `items`, or undefined unless the copy accepts writes. */
  readonly ids: Effect.Effect<ReadonlyArray<unknown> | undefined, unknown, R>
  readonly drop: Effect.Effect<unknown>
}

const collection = "items"

export const inMemory = (name = "a"): Target => {
  type Copy = { readonly logId: string; readonly ids: ReadonlyArray<unknown> }
  let committed: Copy | undefined
  let isLocked = false
  const open = Effect.sync(() => {
    let pending: Copy | undefined
    let hasLock = false
    const destination: Steps.Destination<unknown> = {
      destination: name,
      started: 1,
      title: `schema ${name}`,
      logId: Effect.sync(() => committed?.logId),
      lock: Effect.suspend(() => {
        if (committed || isLocked) return Effect.fail(new Error("has tables, or is locked"))
        isLocked = hasLock = true
        return Effect.void
      }),
      copy: Effect.fnUntraced(function* (bytes, logId) {
        const { collections } = yield* Backup.read(bytes)
        const { documents } = collections.find(({ name }) => name === collection)!
        pending = { logId, ids: Array.from(yield* Stream.runCollect(documents), ({ _id }) => _id) }
      }),
      commit: Effect.sync(() => void (committed = pending))
    }
    return { destination, close: Effect.sync(() => (isLocked &&= !hasLock)) }
  })
  return {
    open: Effect.map(
      Effect.acquireRelease(open, ({ close }) => close),
      ({ destination }) => destination
    ),
    ids: Effect.sync(() => committed?.ids),
    drop: Effect.sync(() => (committed = undefined))
  }
}

type Change = (to: Steps.Destination<unknown>) => Steps.Destination<unknown>

export const move = <R>({ open }: Target<R>, change: Change = (to) => to) =>
  Effect.scoped(Effect.flatMap(open, (to) => Steps.move(change(to), () => Effect.void)))

export const cancel = <R>({ open }: Target<R>, change: Change = (to) => to) =>
  Effect.scoped(Effect.flatMap(open, (to) => Steps.cancel(change(to))))

/** Runs `effect` after the seal, and before the copy. */
export const beforeCopy =
  (effect: Effect.Effect<unknown, Error>): Change =>
  (to) => ({ ...to, copy: (bytes, id) => Effect.andThen(effect, to.copy(bytes, id)) })

/** Leaves the writes held, as a killed command does. */
export const hold = <R>(target: Target<R>) =>
  Effect.catchDefect(move(target, beforeCopy(Effect.die("killed"))), () => Effect.void)

export const outcomeOf = <R>(effect: Effect.Effect<unknown, Error, R>) =>
  Effect.match(effect, { onSuccess: () => "ok", onFailure: ({ message }) => message })

/** Returns "ok", or the message of the refusal. */
export const write = (_id: string) =>
  outcomeOf(
    Client.use(({ documents }) =>
      documents.execute({ _tag: "AddDocument", collection, document: { _id, count: 0 } })
    )
  )

export const held = "distri engine move"

/**
 * Runs a command until its `point`-th message or reply. A defect runs none of its error handlers, like SIGKILL. Returns
 * the name of that point, or undefined if the command has ended before it.
 */
const killAt = Effect.fnUntraced(function* <R>(
  point: number,
  command: (change: Change) => Effect.Effect<unknown, Error, R>,
  points: RegExp
) {
  const passed: Array<string> = []
  const pass = (name: string) =>
    Effect.suspend(() =>
      points.test(name) && passed.push(name) > point ? Effect.die("killed") : Effect.void
    )
  const around = <A, E>(name: string, effect: Effect.Effect<A, E>) =>
    pass(`before ${name}`).pipe(Effect.andThen(effect), Effect.tap(pass(`after ${name}`)))
  const client = yield* Client
  const call = (service: { readonly _tag: string }, ...rest: [never]) =>
    around(service._tag, client.call(service as never, ...rest))
  yield* command((to) => ({
    ...to,
    lock: around("lock", to.lock),
    copy: (bytes, id) => around("copy", to.copy(Stream.onEnd(bytes, pass("during copy")), id)),
    commit: around("commit", to.commit)
  })).pipe(
    Effect.provideService(Client, { ...client, call: call as never }),
    Effect.catchDefect((defect) => (defect === "killed" ? Effect.void : Effect.die(defect)))
  )
  return passed[point]
})

/** Kills `command` at each of `points`, and recovers in both ways. Returns which side wrote after each kill. */
export const checkKills = Effect.fnUntraced(function* <R>(
  target: Target<R>,
  command: "move" | "cancel",
  points = /./
) {
  const acknowledged: Array<string> = []
  const writers = Effect.gen(function* () {
    const id = `${command}-${acknowledged.length}`
    const [outcome, copied] = [yield* write(id), yield* target.ids]
    if (outcome === "ok") acknowledged.push(id)
    else assert.include(outcome, held)
    if (copied === undefined) return outcome === "ok" ? "old" : "neither"
    // This also fails if both sides accept writes.
    assert.includeMembers([...copied], acknowledged)
    return "new"
  })
  const seen: Array<string> = []
  for (let point = 0; ; point += 1)
    for (const recovery of ["repeat", "cancel"]) {
      yield* Effect.andThen(target.drop, Steps.cancel(undefined))
      assert.strictEqual(yield* writers, "old")
      if (command === "cancel") yield* hold(target)
      const run = (change: Change) => ({ move, cancel })[command](target, change)
      const name = yield* killAt(point, run, points)
      if (name === undefined) return seen
      const afterKill = yield* writers
      if (recovery === "repeat") seen.push(`${name}: ${afterKill}`)
      const outcome = yield* outcomeOf(recovery === "repeat" ? move(target) : cancel(target))
      const isTooLate = recovery === "cancel" && afterKill === "new"
      assert.include(outcome, isTooLate ? "drop schema" : "ok", name)
      assert.strictEqual(yield* writers, recovery === "repeat" || isTooLate ? "new" : "old", name)
    }
})
