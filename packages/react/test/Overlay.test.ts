/**
 * Runs the rules against a model of the cloud, whose results, replies and syncs arrive in any order. A result
 * is the list of the writes in it, and an update appends its write, so a doubled or missing one shows.
 */
import { it } from "@effect/vitest"
import assert from "node:assert"
import { Random } from "../../simulation/src/random/Random.ts"
import { Overlay, type Update, type View } from "../src/pure/Overlay.ts"

type List = ReadonlyArray<string>
type Answer = { readonly status: string; readonly value?: List }
interface Write {
  readonly name: string
  readonly queries: List
  readonly updates: ReadonlyArray<Update>
  readonly isMutation: boolean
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
  const sent: Array<{ readonly write: Write; isCommitted: boolean }> = []
  const syncs: Array<{ readonly write: Write; readonly version: number }> = []
  let unreleased = 0
  /** Failed with an unknown outcome, and were not written. */
  const lost: Array<Write> = []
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
      const isPlain = random.next() < 0.25
      const name = `${isPlain ? "plain" : "mine"} ${count++}`
      const touched = pick([["list"], ["article"], queries])!
      const apply = (value: unknown) => [...(value as List), name]
      const updates = isPlain ? [] : touched.map((query) => ({ query, apply }))
      const write = { name, queries: touched, updates, isMutation: isPlain || random.next() < 0.8 }
      waiting.push(write)
      if (!isPlain) expected.push(write)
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
      const next = sent.find(({ isCommitted }) => !isCommitted)
      if (next === undefined) return
      log.push(next.write)
      next.isCommitted = true
    },
    () => {
      if (sent.length === 0) return
      const { isCommitted, write } = sent.splice(sent.indexOf(pick(sent)!), 1)[0]!
      if (!isCommitted && random.next() < 0.7) return giveUp(write)
      if (!isCommitted) lost.push(write)
      overlay.settle(write, true)
      syncs.push({ write, version: log.length })
      unreleased++
    },
    () => {
      const [sync] = syncs
      if (sync && views.every(({ latest, version }) => latest && version >= sync.version))
        overlay.synced(syncs.shift()!.write)
    }
  ]

  const settleAndCheck = () => {
    const released = overlay.release()
    unreleased -= released.length
    expected = expected.filter((write) => !(lost.includes(write) && released.includes(write)))
    // A view then shows the released writes, and what others have written before them.
    const freshAt = Math.max(0, ...released.map((write) => log.indexOf(write) + 1))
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
    for (const write of overlay.send()) {
      assert.strictEqual(write, waiting.shift())
      sent.push({ write, isCommitted: false })
    }
    assert.ok(sent.length === 1 || sent.every(({ write }) => write.isMutation))
  }

  for (let step = 0; step < 120; step++) {
    pick(random.next() < 0.3 ? user : cloud)!()
    settleAndCheck()
  }
  const isBusy = () => sent.length + syncs.length > 0
  for (let step = 0; isBusy(); step++) {
    assert.ok(step < 5000, `seed ${seed} does not come to rest`)
    pick(cloud)!()
    settleAndCheck()
  }
  assert.deepStrictEqual([waiting, unreleased], [[], 0])
  for (const view of views) assert.strictEqual(view.shown, view.latest)
}

it("[UI1] [UI7] shows each write once and in order, from its call until it has failed", () => {
  for (let seed = 1; seed <= 300; seed++) run(seed)
})

it("[UI2] sends writes at once, but ends a hold before it sends more with an update", () => {
  const overlay = new Overlay<Omit<Write, "queries">>()
  const add = (name: string, isMutation: boolean, ...updates: Array<Update>) => {
    const write = { name, isMutation, updates }
    overlay.add(write)
    return write
  }
  const update = { query: "list", apply: String }
  const [first, second] = [add("first", true, update), add("second", true, update)]
  assert.deepStrictEqual(overlay.send(), [first, second])
  overlay.synced(first)
  const later = [add("third", true, update), add("plain", true)]
  const upload = add("upload", false)
  assert.deepStrictEqual([overlay.release(), overlay.send()], [[], [upload]])
  overlay.synced(second)
  assert.deepStrictEqual([overlay.release(), overlay.send()], [[first, second], later])
})
