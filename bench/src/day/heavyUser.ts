/**
 * The heavy user, who does one of `acts` for 20 s whenever its parent process asks. It is a process of its own at the
 * lowest priority, because a real one would use neither the other pages' thread nor the servers' processors.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { setPriority } from "node:os"
import { setTimeout as sleep } from "node:timers/promises"
import { times } from "../limits/operations.ts"
import { Api, type Page } from "./pages.ts"
import { wordOf, words } from "./seed.ts"
import { Report } from "./services.ts"
import { pick } from "./traffic.ts"
import { openTab } from "./visitors.ts"

export interface Order extends Pick<Page, "headers" | "orgId" | "ticketId"> {
  readonly act: keyof typeof acts
  readonly origin: string
}

const actMs = 20_000

/** Keeps 32 calls in flight. */
const calls =
  (service: unknown, payloadOf: (orgId: string) => object) =>
  async ({ headers, orgId, origin }: Omit<Order, "act">) => {
    const tab = await openTab(origin, headers)
    const endMs = performance.now() + actMs
    const counts = { served: 0, refused: 0 }
    const loop = async () => {
      while (performance.now() < endMs)
        await tab.call(service, payloadOf(orgId)).then(
          () => counts.served++,
          () => counts.refused++
        )
    }
    void Promise.all(times(32, loop))
    await sleep(actMs)
    const figures = { ...counts }
    await tab.close()
    return figures
  }

/** They differ only in what is no word. */
const textsOf = (tab: number) =>
  times(250, (at) => wordOf(0) + ",".repeat(tab) + ".".repeat(at % 125) + " ".repeat(at / 125))

/** 20 tabs follow 250 different searches each, and a write to their organisation comes each second. */
const subscriptions = async ({ headers, orgId, origin, ticketId }: Omit<Order, "act">) => {
  const writer = await openTab(origin, headers)
  const tabs = await Promise.all(times(20, () => openTab(origin, headers)))
  const counts = { served: 0, refused: 0 }
  const count = (result: Result.Result<unknown, unknown>) =>
    void (Result.isSuccess(result) ? counts.served++ : counts.refused++)
  for (const [tab, { client, keep }] of tabs.entries())
    keep(
      Effect.forEach(textsOf(tab), (text) => client.subscribe(Api.Search, { orgId, text }, count))
    )
  const comments: Array<Promise<unknown>> = []
  for (let ms = 0; ms < actMs; ms += 1000) {
    const comment = writer.call(Api.AddComment, { ticketId, text: words(9) })
    comments.push(comment.catch(() => counts.refused++))
    await sleep(1000)
  }
  await Promise.all([...comments, ...tabs.map((tab) => tab.close())])
  await writer.close()
  return counts
}

const acts = {
  reports: calls(Report, (orgId) => ({ orgId, nonce: Math.floor(Math.random() * 1e9) })),
  searches: calls(Api.Search, (orgId) => ({ orgId, text: `${wordOf(0)} ${pick([..."bcdfg"])}` })),
  subscriptions
}

setPriority(19)
process.on("message", async (order: Order) => process.send!(await acts[order.act](order)))
process.send!("ready")
