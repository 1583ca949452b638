/** The contenders whose operation is a write, and the wait for every live result that it changes. */
import type { Address, Client } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import { once } from "node:events"
import { get, type IncomingMessage } from "node:http"
import { setTimeout as sleep } from "node:timers/promises"
import { join } from "node:path"
import type { Contender, Load } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import * as Cloud from "../log/Cloud.ts"
import * as Programs from "../programs.ts"
import { CpuTime, Feed, makePeople, Me, Messages, People } from "./app.ts"
import { subscriptions } from "./functions.ts"

export { serve } from "./calls.ts"

const task = new URL(import.meta.url).searchParams.get("task")
const isOneRoom = task === "pages" || task === "shared"
const rooms = isOneRoom ? 1 : subscriptions
const people = makePeople(subscriptions)

const message = (at: number) => ({
  room: `r${at % rooms}`,
  number: at,
  author: `p${at % 100}`,
  text: "a line of chat, of the usual length"
})

const subscribeOnClients = async (port: number, onResult: () => void) => {
  const scope = Scope.makeUnsafe()
  const clients = await Promise.all(Array.from({ length: 50 }, () => Cloud.connect(port)))
  for (const [at, { _id: id }] of people.entries())
    await clients[at % clients.length]!.subscribe(Feed, `r${at % rooms}`, (result) => {
      Result.getOrThrow(result)
      onResult()
    }).pipe(Effect.provideService(Me, { id }), Scope.provide(scope), Effect.runPromise)
}

/** Each page is a connection of its own, with Server-Sent Events. */
const subscribeOnPages = async (port: number, onResult: () => void) => {
  const program = [join(import.meta.dirname, "gateway.ts"), String(port)]
  const { greeting: gatewayPort } = await Programs.startScript("gateway", program)
  const url = `http://127.0.0.1:${gatewayPort}/live/Feed?payload=%22r0%22`
  const open = async ({ _id: id }: (typeof people)[number]) => {
    const headers = { authorization: `Bearer ${id}` }
    const request = get(url, { agent: false, headers })
    const [response] = (await once(request, "response")) as [IncomingMessage]
    if (response.statusCode !== 200) throw new Error(`a page got status ${response.statusCode}`)
    response.on("data", (chunk: Buffer) => chunk.includes('"value"') && onResult())
  }
  for (let at = 0; at < people.length; at += 100)
    await Promise.all(people.slice(at, at + 100).map(open))
}

/** The processor time that the three nodes use in a second without a write. */
const measureIdle = async (client: Client["Service"]) => {
  const nodes = [...(await Effect.runPromise(client.collectStats)).keys()] as Array<Address.Address>
  const used = Effect.map(
    Effect.forEach(nodes, (node) => client.call(CpuTime, undefined, { node })),
    (times) => times.reduce((sum, us) => sum + us)
  )
  const before = await Effect.runPromise(used)
  await sleep(idleSeconds * 1000)
  return ((await Effect.runPromise(used)) - before) / idleSeconds
}
const idleSeconds = 3

export const connect: Contender["connect"] = async (port) => {
  const client = await Cloud.connect(port)
  const [stored, messages] = [client.collection(People), client.collection(Messages)]
  let written = 10 * rooms
  const history = Array.from({ length: written }, (_, at) => message(at))
  await Effect.runPromise(
    Effect.all([stored.create, messages.create, stored.addAll(people), messages.addAll(history)])
  )
  const write = () => Effect.runPromise(messages.add(message(written++)))
  const loop = async (operation: () => Promise<unknown>) => {
    // Until the nodes have collected the garbage of the setup, they are not idle.
    await sleep(5000)
    const extraMetrics = { idleUsPerSecond: await measureIdle(client) }
    return async (load: Load) => ({ ...(await loopPromise(operation)(load)), extraMetrics })
  }
  if (task === "alone") return loop(write)

  let onResult: () => void
  const results = (count: number) =>
    new Promise<void>((resolve) => (onResult = () => void (--count === 0 && resolve())))
  const subscribe = task === "pages" ? subscribeOnPages : subscribeOnClients
  await Promise.all([results(subscriptions), subscribe(port, () => onResult())])
  return loop(() => Promise.all([results(subscriptions / rooms), write()]))
}
