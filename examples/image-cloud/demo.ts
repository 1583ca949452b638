/**
 * A demo that takes a few seconds: node processes form a cloud, a client encrypts a picture
 * and opens it again, documents are written and read on every node, and the nodes report.
 * Then the leader is killed under load, and no request may be lost.
 *
 *   node demo.ts --image photo.jpg --nodes 3
 */
import * as Program from "distri/cli/Program"
import { type Address, Client, Stats } from "distri"
import { DistriNode } from "distri/node"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Documents from "./Documents.ts"
import * as Encryption from "./Encryption.ts"
import * as Failover from "./Failover.ts"
import * as Flags from "./Flags.ts"
import * as Nodes from "./Nodes.ts"
import * as Picture from "./Picture.ts"
import * as Report from "./Report.ts"
import { Screen } from "./Screen.ts"
import * as Servers from "./Servers.ts"
import { Tally } from "./Tally.ts"

const documentsWritten = 20
const batch = 30
const batchAtOnce = 6
const collection = "catalog"

const onePicture = Effect.fnUntraced(function* (picture: Picture.Picture) {
  const screen = yield* Screen
  const sealed = yield* Encryption.encrypt(picture)
  const identical = yield* Effect.match(Encryption.check(picture, sealed), {
    onSuccess: () => true,
    onFailure: () => false
  })
  const sizes = `${picture.bytes.length} bytes encrypted into ${sealed.file.length} bytes`
  yield* screen.say(`\nPicture     ${picture.name}: ${sizes}`)
  yield* screen.say(`            decrypted: ${identical ? "identical, bit for bit" : "DIFFERENT"}`)
  return { bytes: picture.bytes.length, sealedBytes: sealed.file.length, identical }
})

const manyPictures = Effect.fnUntraced(function* () {
  const screen = yield* Screen
  const tally = new Tally(batch)
  const task = Effect.fnUntraced(function* (number: number) {
    const picture = Picture.ofClient(undefined, number)
    const sealed = yield* tally.timed(Encryption.encrypt(picture))
    yield* Encryption.check(picture, sealed)
  })
  yield* Effect.forEach(
    Array.from({ length: batch }).keys(),
    (number) => tally.counted(task(number)),
    { concurrency: batchAtOnce, discard: true }
  )
  const { p50Ms, p99Ms } = tally.responses()
  yield* screen.say(
    `Batch       ${tally.done} of ${batch} small pictures encrypted and decrypted, p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms`
  )
  for (const why of tally.whyFailed()) yield* screen.say(`            ${why}`)
  return {
    tasks: batch,
    failed: tally.failed,
    p50Ms: Report.rounded(p50Ms),
    p99Ms: Report.rounded(p99Ms)
  }
})

/** Writes through whichever node the client picks, and reads on every node. */
const documents = Effect.fnUntraced(function* (nodes: ReadonlyArray<Address.Address>) {
  const screen = yield* Screen
  yield* Documents.createCollection(collection)
  const writes = new Tally(documentsWritten)
  yield* Effect.forEach(
    Array.from({ length: documentsWritten }).keys(),
    (number) => writes.counted(Documents.add(collection, { number, kind: "demo" })),
    { concurrency: batchAtOnce, discard: true }
  )
  const reads = new Tally(nodes.length)
  let readBack = documentsWritten
  yield* Effect.forEach(nodes, (node) =>
    reads.counted(
      Effect.tap(Documents.allOn(node, collection), (found) =>
        Effect.sync(() => {
          const numbers = new Set(found.map((document) => document["number"]))
          readBack = Math.min(readBack, numbers.size)
        })
      )
    )
  )
  if (reads.failed > 0) readBack = 0
  yield* screen.say(
    `Documents   ${writes.done} of ${documentsWritten} written, ${readBack} read back on each of ${nodes.length} nodes`
  )
  for (const why of [...writes.whyFailed(), ...reads.whyFailed()]) {
    yield* screen.say(`            ${why}`)
  }
  return { written: writes.done, readBack, failed: writes.failed + reads.failed }
})

const failover = Effect.fnUntraced(function* (servers: Servers.Servers, reports: Nodes.Reports) {
  const screen = yield* Screen
  if (servers.addresses.length < Failover.nodesMin) {
    yield* screen.say(
      `Failover    skipped: it takes ${Failover.nodesMin} nodes to survive the loss of one`
    )
    return null
  }
  const leader = Stats.leaderOf([...reports.values()])
  if (leader === undefined) return yield* Program.failCommand("the cloud has no leader")
  return yield* Failover.run(servers, leader.address)
})

const useCloud = Effect.fnUntraced(function* (servers: Servers.Servers, picture: Picture.Picture) {
  const screen = yield* Screen
  const nodes = servers.addresses.length
  const image = yield* onePicture(picture)
  const encrypt = yield* manyPictures()
  const db = yield* documents(servers.addresses)
  const reports = yield* Nodes.reports(servers.addresses)
  yield* screen.say(`\n${Nodes.render(reports)}\n`)
  const afterKill = yield* failover(servers, reports)
  const ok =
    image.identical &&
    encrypt.failed === 0 &&
    db.failed === 0 &&
    db.readBack === documentsWritten &&
    reports.size === nodes &&
    (afterKill === null || afterKill.ok)
  const stats = yield* Effect.forEach(reports.values(), encodeStats)
  return { ok, nodes, image, encrypt, db, failover: afterKill, stats }
})

const run = Effect.fnUntraced(function* (image: Option.Option<string>, nodes: number) {
  const screen = yield* Screen
  const picture = yield* Picture.load(image)
  const logs: Array<string> = []
  const showLogs = () => Effect.forEach(logs, screen.say, { discard: true })
  // The servers stop before the result is printed, so that it is the last line.
  const result = yield* Effect.gen(function* () {
    const servers = yield* Servers.start({ count: nodes, onLog: (line) => logs.push(line) })
    const client = Client.layer({ seeds: servers.addresses, warm: nodes })
    return yield* Effect.provide(useCloud(servers, picture), client)
  }).pipe(Effect.scoped, Effect.tapError(showLogs))
  yield* screen.result(result)
  if (!result.ok) {
    yield* showLogs()
    return yield* Program.failCommand("a check of the demo failed; see above")
  }
  const survived =
    result.failover === null ? "" : " The leader was killed, and no request was lost."
  yield* screen.say(`\nAll checks passed.${survived}`)
}, Effect.provide(Encryption.layer))

const encodeStats = (stats: Stats.Stats) =>
  Effect.orDie(Schema.encodeEffect(Schema.toCodecJson(Stats.Stats))(stats))

const flags = {
  image: Flags.image,
  nodes: Flags.count("nodes", 16).pipe(
    Flag.withDefault(3),
    Flag.withMetavar("N"),
    Flag.withDescription("The number of node processes, default 3")
  ),
  json: Flags.json
}

Program.run(
  Command.make("demo", flags, ({ image, json, nodes }) =>
    Effect.provide(run(image, nodes), [Screen.layer(json), DistriNode.layer])
  ).pipe(
    Command.withDescription(
      "Starts a cloud, uses it, kills its leader under load, and checks the results"
    )
  )
)
