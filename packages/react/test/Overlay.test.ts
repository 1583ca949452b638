/**
 * Runs the rules against a model of the cloud, whose results, replies and syncs arrive in any order. A result
 * is the list of the writes in it, and an update appends its write, so a doubled or missing one shows.
 */
import { it } from "@effect/vitest"
import assert from "node:assert"
import { Random } from "../../simulation/src/random/Random.ts"
import { Overlay, type Update, type View } from "../src/internal/pure/Overlay.ts"

type List = ReadonlyArray<string>
type Answer = { readonly status: string; readonly value?: List }
interface Write {
  readonly name: string
  readonly queries: List
  readonly updates: ReadonlyArray<Update>
}
/** `version`: of its last result, or the least that its first can have. */
type Follower = View<Answer> & { version: number }

const queries = ["list", "article"]

const run = (seed: number) => {
  const random = new Random(seed, "overlay")
  const pick = <A>(all: ReadonlyArray<A>) => all[Math.floor(random.next() * all.length)]
  const overlay = new Overlay<Write>()
  const log: Array<Pick<Write, "name" | "queries">> = []
  /** In the order of the calls. */
  let expected: Array<Write> = []
  let waiting: Array<Write> = []
  let views: Array<Follower> = []
  let sent: { readonly write: Write; isCommitted: boolean } | undefined
  let sync: { readonly version: number } | undefined
  /** Failed with an unknown outcome, and were not written. */
  let lost: Array<Write> = []
  let count = 0

  const resultAt = (query: string, version: number) =>
    log.slice(0, version).flatMap(({ name, queries }) => (queries.includes(query) ? [name] : []))
  const deliver = (view: Follower, version: number, status = "success") => {
    view.version = version
    view.latest =
      status === "success" ? { status, value: resultAt(view.query, version) } : { status }
  }
  const giveUp = (write: Write) => {
    expected = expected.filter((each) => each !== write)
    waiting = waiting.filter((each) => each !== write)
    overlay.settle(write, false)
  }

  const user = [
    () => {
      const name = `mine ${count++}`
      const touched = pick([["list"], ["article"], queries])!
      const apply = (value: unknown) => [...(value as List), name]
      const write = { name, queries: touched, updates: touched.map((query) => ({ query, apply })) }
      for (const all of [expected, waiting]) all.push(write)
      overlay.add(write)
    },
    () => {
      const unanswered = { latest: undefined, base: undefined, shown: undefined, applied: [] }
      const view = { ...unanswered, query: pick(queries)!, payload: null, version: log.length }
      views = [...views.slice(-2), view]
    },
    () => log.push({ name: `theirs ${count++}`, queries }),
    () => random.next() < 0.2 && waiting.length > 0 && giveUp(pick(waiting)!),
    () => random.next() < 0.2 && views.length > 0 && deliver(pick(views)!, log.length, "failure")
  ]
  const cloud = [
    () => {
      const view = pick(views)
      if (view)
        deliver(view, view.version + Math.round(random.next() * (log.length - view.version)))
    },
    () => {
      if (sent?.isCommitted !== false) return
      log.push(sent.write)
      sent.isCommitted = true
    },
    () => {
      if (sent === undefined) return
      const { isCommitted, write } = sent
      sent = undefined
      if (!isCommitted && random.next() < 0.7) return giveUp(write)
      if (!isCommitted) lost.push(write)
      overlay.settle(write, true)
    },
    () => {
      const { version = Infinity } = sync ?? {}
      if (!sync || views.some((view) => view.latest === undefined || view.version < version)) return
      expected = expected.filter((write) => !lost.includes(write))
      lost = []
      sync = undefined
      overlay.synced()
      settleAndCheck(version)
    }
  ]

  /** After a sync, a view shows what others have written up to `freshAt`. */
  const settleAndCheck = (freshAt = 0) => {
    for (const view of views) {
      const before = view.shown
      assert.strictEqual(overlay.refresh(view), view.shown !== before)
      if (view.latest?.status === "failure") assert.strictEqual(view.shown, view.latest)
      const shown = view.shown?.value
      if (freshAt > 0 && view.latest?.value)
        assert.ok(resultAt(view.query, freshAt).every((name) => shown!.includes(name)))
      if (shown === undefined) continue
      assert.deepStrictEqual(
        shown.filter((name) => name.startsWith("mine")),
        expected.filter(({ queries }) => queries.includes(view.query)).map(({ name }) => name),
        `seed ${seed}`
      )
    }
    const command = overlay.next()
    if (command !== undefined) assert.strictEqual(sent ?? sync, undefined)
    if (command?._tag === "Sync") sync = { version: log.length }
    if (command?._tag !== "Send") return
    assert.strictEqual(command.write, waiting.shift())
    sent = { write: command.write, isCommitted: false }
  }

  for (let step = 0; step < 120; step++) {
    pick(random.next() < 0.3 ? user : cloud)!()
    settleAndCheck()
  }
  const isBusy = () => sent !== undefined || sync !== undefined
  for (let step = 0; isBusy(); step++) {
    assert.ok(step < 5000, `seed ${seed} does not come to rest`)
    pick(cloud)!()
    settleAndCheck()
  }
  assert.deepStrictEqual(waiting, [])
  for (const view of views) assert.strictEqual(view.shown, view.latest)
}

it("[UI1] shows each write once and in order, from its call until it has failed", () => {
  for (let seed = 1; seed <= 300; seed++) run(seed)
})

it("[UI2] syncs after the writes that were queued, however many follow", () => {
  const overlay = new Overlay<Pick<Write, "updates">>()
  const commands = []
  overlay.add({ updates: [] })
  while (commands.length < 8) {
    const command = overlay.next()!
    commands.push(command._tag)
    overlay.add({ updates: [] })
    if (command._tag === "Send") overlay.settle(command.write, true)
    else overlay.synced()
  }
  assert.strictEqual(commands.join(" "), "Send Sync Send Send Sync Send Send Send")
})
