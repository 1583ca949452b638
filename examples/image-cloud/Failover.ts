/** Kills the leader while a client encrypts pictures and writes documents, and checks that nothing was lost. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Documents from "./Documents.ts"
import * as Encryption from "./Encryption.ts"
import * as Picture from "./Picture.ts"
import { Screen } from "./Screen.ts"
import type { Servers } from "./Servers.ts"
import { Tally } from "./Tally.ts"

/** With fewer nodes, the survivors are not a majority. */
export const nodesMin = 3

const pictures = 60
const killAtPicture = 20
const concurrency = 6
const collection = "failover"

export const run = Effect.fnUntraced(function* (servers: Servers, leader: string) {
  const screen = yield* Screen
  const requests = new Tally(2 * pictures)
  const isUnderWay = yield* Latch.make()

  const encryptAndRecord = Effect.fnUntraced(function* (number: number) {
    if (number === killAtPicture) yield* isUnderWay.open
    const picture = Picture.ofClient(undefined, number)
    yield* requests.counted(
      Effect.flatMap(Encryption.encrypt(picture), (sealed) => Encryption.check(picture, sealed))
    )
    yield* requests.counted(Documents.add(collection, { number }))
  })
  const killLeader = Effect.gen(function* () {
    yield* isUnderWay.await
    const killedAfter = requests.ended
    yield* servers.kill(leader)
    yield* screen.say(
      `Failover    killed the leader ${leader} (SIGKILL) after ${killedAfter} of ${requests.tasks} requests`
    )
    return killedAfter
  })

  yield* Documents.createCollection(collection)
  const work = Effect.forEach(Array.from({ length: pictures }).keys(), encryptAndRecord, {
    concurrency
  })
  const [killedAfter] = yield* Effect.all([killLeader, work], { concurrency: 2 })
  yield* screen.say(`            ${requests.done} succeeded, ${requests.failed} failed`)
  for (const why of requests.whyFailed()) yield* screen.say(`            ${why}`)

  const survivors = servers.addresses.filter((address) => address !== leader)
  const copies = yield* Effect.forEach(survivors, (node) => Documents.allOn(node, collection))
  const storedOnce = Math.min(...copies.map(countStoredOnce))
  yield* screen.say(
    `            ${storedOnce} of ${pictures} writes stored exactly once on each of the ${survivors.length} remaining nodes`
  )
  const { failed, tasks } = requests
  const ok = failed === 0 && storedOnce === pictures
  return { ok, killed: leader, killedAfter, requests: tasks, failed, storedOnce }
})

const countStoredOnce = (documents: ReadonlyArray<Readonly<Record<string, unknown>>>) => {
  const numbers = documents.map((document) => document["number"])
  return numbers.filter((number) => numbers.indexOf(number) === numbers.lastIndexOf(number)).length
}
