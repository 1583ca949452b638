/** `pnpm check proxy`: two gateways behind a real nginx, with a page in Chromium. */
import { Client } from "@distri/core"
import { DistriNode } from "../../../node/src/index.ts"
import { Console, Context, Effect, Layer } from "effect"
import assert from "node:assert/strict"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as FreePorts from "../../../harness/FreePorts.ts"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"
import * as Hang from "../../../harness/hang.ts"
import * as Chromium from "../../../harness/chromium.ts"
import { makeLoad } from "./load.ts"
import * as Nginx from "./nginx.ts"
import { nodeLayer, Notes, token } from "./programs.ts"

const help = `Runs two gateways behind nginx, with the configuration in docs/operating/proxy.md. Restarts them in turn under reads,
writes and calls, and then stops both for a while. Checks that no request fails, and that an EventSource in
Chromium gets every change once.

  pnpm check proxy [RESTARTS]    default: 2`

/** Follows the changes and a live query. */
const openPage = Effect.fnUntraced(function* (api: string) {
  const { page } = yield* Chromium.openPage
  const waitFor = (condition: string) =>
    Effect.tryPromise(() => page.waitForFunction(condition, null, { polling: 50 }))
  yield* Effect.promise(async () => {
    await page.goto(`${api}health/live`)
    await page.evaluate(`
      document.cookie = "token=${token}; path=/"
      window.seen = { changes: [], count: -1, isReady: false, errors: 0 }
      const changes = new EventSource("/api/collections/notes/changes")
      changes.onerror = () => seen.errors++
      changes.onmessage = ({ data }) => {
        const { id, kind } = JSON.parse(data)
        if (kind === "ready") seen.isReady = true
        else seen.changes.push(kind + " " + id)
      }
      new EventSource("/api/live/CountNotes").onmessage = ({ data }) => (seen.count = JSON.parse(data).value)`)
  })
  yield* waitFor("seen.isReady && seen.count === 0")
  const seen = Effect.promise(() =>
    page.evaluate<{ changes: Array<string>; count: number; errors: number }>("seen")
  )
  return { seen, waitFor }
})

const check = Effect.fnUntraced(function* (restarts: number, folder: string) {
  const [seed, listen, ...addresses] = yield* FreePorts.find(4)
  yield* Layer.build(nodeLayer(seed!))
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [seed!] })), Client)
  const startGateway = (at: number) =>
    ProgramProcess.start({
      file: join(import.meta.dirname, "programs.ts"),
      args: [addresses[at]!, seed!],
      logFile: join(folder, `gateway-${at}.log`)
    }).pipe(Effect.tap(({ ended, ready }) => Effect.raceFirst(ready, Effect.flip(ended))))
  const gateways = yield* Effect.forEach([0, 1], startGateway, { concurrency: 2 })
  const stopGateway = Effect.fnUntraced(function* (at: number) {
    yield* gateways[at]!.signal("SIGTERM")
    assert.equal(yield* gateways[at]!.ended, "status 0")
  })
  yield* Nginx.start(folder, listen!, addresses)
  const api = `http://${listen}/api/`
  const page = yield* openPage(api)

  const { during, seen: load } = makeLoad(api)
  const restart = Effect.fnUntraced(function* (round: number) {
    const at = round % 2
    yield* Effect.delay(stopGateway(at), "1 second")
    gateways[at] = yield* startGateway(at)
    yield* Console.log(`restarted gateway ${at + 1}, after ${load.requests} requests`)
  })
  yield* during(Effect.forEach(Array(restarts).keys(), restart, { discard: true }))
  assert.deepEqual(load.failures.slice(0, 5), [], `${load.failures.length} requests failed`)

  // The page connects at least once while nginx has no gateway.
  yield* Effect.forEach([0, 1], stopGateway, { concurrency: 2 })
  yield* client.collection(Notes).add({ _id: "outage", text: "" })
  const written = [...load.written, "entered outage"]
  yield* page.waitFor(`seen.errors > ${(yield* page.seen).errors}`)
  yield* startGateway(0)
  yield* Console.log("stopped both gateways, and started one")

  const count = yield* client.collection(Notes).count()
  // If the page does not get there, the assertions show what it lacks.
  yield* Effect.ignore(
    page.waitFor(`seen.changes.includes("entered outage") && seen.count === ${count}`)
  )
  const seen = yield* page.seen
  assert.deepEqual(seen.changes.toSorted(), written.toSorted())
  assert.equal(seen.count, count)
  yield* Console.log(
    `ok: none of ${load.requests} requests failed, and the page got each of ${written.length} changes once`
  )
})

const restarts = Number(process.argv[2] ?? 2)
const missing = Nginx.missing ?? Chromium.missing
if (!Number.isInteger(restarts) || restarts < 1) Effect.runSync(Console.log(help))
else if (missing !== undefined) {
  Effect.runSync(Console.error(`pnpm check proxy ${missing}`))
  process.exitCode = 1
} else {
  const folder = mkdtempSync(join(tmpdir(), "check-proxy-"))
  check(restarts, folder).pipe(
    Effect.scoped,
    Hang.timeout(120_000 + restarts * 15_000),
    Effect.andThen(Effect.sync(() => rmSync(folder, { recursive: true }))),
    Effect.onError(() => Console.error(`the logs of nginx and the gateways are in ${folder}`)),
    Effect.provide(DistriNode.layer),
    DistriNode.runMain
  )
}
