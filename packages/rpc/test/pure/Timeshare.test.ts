/** The rules by which a node shares its thread: the queue, the credits and the account. */
import { assert, it } from "@effect/vitest"
import { partiesMax, TimeAccount } from "../../src/admission/pure/TimeAccount.ts"
import { TimeCredits } from "../../src/admission/pure/TimeCredits.ts"
import { TimeQueue } from "../../src/admission/pure/TimeQueue.ts"

type Lane = readonly [party: string, lane: string, itemMs: number]

/** The time that each of `lanes` gets of one second, if none runs empty. */
const timesOf = (lanes: ReadonlyArray<Lane>, mayGo: (lane: Lane) => boolean = () => true) => {
  const queue = new TimeQueue<Lane>()
  const times = new Map(lanes.map((lane) => [lane, 0]))
  for (const lane of lanes) queue.push(lane[0], lane[1], lane)
  for (let usedMs = 0; usedMs < 1000;) {
    const lane = queue.take(mayGo)!
    queue.push(lane[0], lane[1], lane)
    queue.charge(lane[2])
    times.set(lane, times.get(lane)! + lane[2])
    usedMs += lane[2]
  }
  return Array.from(times.values(), (ms) => Math.round(ms / 50) * 50)
}

const lanes: ReadonlyArray<Lane> = [
  ["eve", "Report", 10],
  ["eve", "Search", 0.1],
  ["bob", "Inbox", 0.5]
]

it("[FA1][FN14] parties get equal time, and so do the lanes of each", () => {
  assert.deepEqual(timesOf(lanes), [250, 250, 500])
})

it("[FA2] a lane that may not go holds up no other", () => {
  assert.deepEqual(
    timesOf(lanes, ([, lane]) => lane !== "Report"),
    [0, 500, 500]
  )
})

it("a lane keeps its order, and a queue whose items may not go returns none", () => {
  const queue = new TimeQueue<number>()
  const all = Array.from({ length: 200 }, (_, at) => at)
  for (const item of all) queue.push("eve", "Report", item)
  assert.isFalse(queue.has(() => false))
  assert.deepEqual(
    all.map(() => queue.take(() => true)),
    all
  )
  assert.isFalse(queue.has(() => true))
})

it("[FA2] a party is heavy only beside a light one, and for at most a second after its work", () => {
  const credits = new TimeCredits()
  credits.ask("eve", 0)
  credits.charge("eve", 3000, 3000)
  assert.isFalse(credits.isHeavy("eve", 3000))
  credits.charge("ada", 500, 3000)
  credits.ask("ada", 3000)
  assert.isFalse(credits.isHeavy("eve", 3000))
  credits.ask("bob", 3000)
  // What it took alone is forgiven.
  assert.deepEqual([credits.isHeavy("eve", 3000), credits.isHeavy("eve", 3010)], [true, false])
  credits.charge("eve", 5000, 3010)
  assert.deepEqual([credits.isHeavy("eve", 4000), credits.isHeavy("eve", 4020)], [true, false])
})

it("[FA6] the account keeps the heavy among any number of parties, and forgets after a minute", () => {
  const account = new TimeAccount(0)
  account.add("eve", "Report", 50, 0)
  for (let at = 0; at < 10 * partiesMax; at += 1) account.add(`user ${at}`, "Inbox", 1, 1)
  const { parties, services, windowMs } = account.usage(59_000)
  assert.deepEqual([parties.length, windowMs], [10, 59_000])
  assert.deepEqual(parties[0], { party: "eve", service: "Report", ms: 50 })
  assert.deepEqual(services[0], { party: "others", service: "Inbox", ms: 10 * partiesMax })
  assert.deepEqual(account.usage(61_000), { windowMs: 31_000, parties: [], services: [] })
})
