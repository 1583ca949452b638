// @module-tag e2e
import { Client, CloudNode, Service, User } from "@distri/core"
import { ListCascades, ListMigrations } from "@distri/features/upgrades/DataServices"
import { assert, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { openPage, skipIfMissing } from "../../harness/chromium.ts"
import { long } from "../../harness/tags.ts"
import { Platform, test } from "../../gateway/test/support.ts"
import { usageOf } from "../src/overview/usage.ts"
import { accessibilityViolations } from "./accessibility.ts"
import { Die, markup, send, startDashboard, token } from "./support.ts"

const report = (node: string, windowMs: number, service: string, ms: number) => ({
  node,
  reply: {
    time: { windowMs, parties: [{ party: "user ada", service, ms }], services: [] },
    subscribers: [{ party: "user bob", subscriptions: 4 }]
  }
})

it("[DA28] adds up a party's shares of the nodes, and names the nodes that do not tell", () => {
  const silent = { node: "c", reply: undefined }
  assert.deepStrictEqual(
    usageOf([report("a", 400, "List", 100), report("b", 100, "Report", 50), silent]),
    {
      parties: [
        { party: "user ada", share: 0.75, service: "Report", subscriptions: undefined },
        { party: "user bob", share: 0, service: undefined, subscriptions: 8 }
      ],
      unknownNodes: ["c"]
    }
  )
})

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Order extends Service.make("Order", {
  user: Me,
  payload: Schema.Struct({ item: Schema.String, count: Schema.Int }),
  success: Schema.Struct({ by: Schema.String, item: Schema.String, count: Schema.Int })
}) {}

const startShop = Effect.gen(function* () {
  const node = CloudNode.layer(RpcGroup.make(Order, Die), { listen: "127.0.0.1:0" }).pipe(
    Layer.provide([
      Order.toLayer((order) =>
        Effect.gen(function* () {
          return { by: (yield* Me).id, ...order }
        })
      ),
      Die.toLayer(() => Effect.die("broken"))
    ])
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  return Context.get(yield* Layer.build(Client.layer({ seeds: [address], operator: true })), Client)
})

test("[DA28] needs the token, asks once for many pages, and never for a service that a node lacks", function* () {
  const client = yield* startShop
  const asked: Array<string> = []
  const call: typeof client.call = (service, ...rest) => {
    asked.push(service._tag)
    return client.call(service, ...rest)
  }
  const url = yield* startDashboard({ ...client, call }, { token })
  for (const route of ["usage", "upkeep"]) assert.match(yield* send(url, `GET ${route}`), /^401/)
  const get = (route: string) => send(url, `GET ${route}`, { authorization: `Bearer ${token}` })
  assert.strictEqual(yield* get("upkeep"), `200 {"migrations":[],"cascades":[]}`)
  const [took, replies] = yield* Effect.timed(Effect.forEach(Array(5).fill("usage"), get))
  for (const reply of replies) assert.match(reply, /^200.*"parties"/)
  assert.sameMembers([...new Set(asked)], ["distri/Diagnosis"])
  assert.isAtMost(asked.length, 1 + Duration.toMillis(took) / 2000)
})

/** As if the nodes had a migration and a cascade to do. */
const withUpkeep = (client: Client["Service"]): Client["Service"] => {
  const replies: Record<string, unknown> = {
    [ListMigrations._tag]: [
      { collection: markup, documents: 9, outdated: 7, unfit: 1, dueInMs: 5000 },
      { collection: "current", documents: 9, outdated: 0, unfit: 0 }
    ],
    [ListCascades._tag]: [{ collection: markup, ids: [markup], deleted: 1, referring: 1200 }]
  }
  const nodes = Stream.map(client.nodes, (views) => {
    const [node, view] = [...views][0]!
    const services = [
      ...view.info.services,
      { ...view.info.services[0]!, name: ListMigrations._tag }
    ]
    return new Map([[node, { ...view, info: { ...view.info, services } }]])
  })
  const call: typeof client.call = (service, ...rest) =>
    service._tag in replies
      ? Effect.succeed(replies[service._tag] as never)
      : client.call(service, ...rest)
  return { ...client, call, nodes }
}

long(it.live)(
  "[DA5][DA28][DA29] calls as a user from a form, and shows users, migrations and cascades as text",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const client = withUpkeep(yield* startShop)
      const url = yield* startDashboard(client, { allowEdits: true })
      const callsOnly = yield* startDashboard(client, { allowCalls: true })
      const { page, problems } = yield* openPage
      const shows = (selector: string, hasText: string) =>
        page.locator(selector, { hasText }).first().waitFor()
      const call = () => page.press("button:text-is('Call')", "Enter")
      const isSound = async () => {
        assert.strictEqual(await page.locator("img").count(), 0)
        assert.isEmpty([...problems, ...(await accessibilityViolations(page))])
      }

      yield* Effect.promise(async () => {
        await page.emulateMedia({ reducedMotion: "reduce" })
        const as = JSON.stringify({ id: markup })
        await page.goto(`${url}/#/services/Order?${new URLSearchParams({ as })}`)
        await page.getByLabel("item").fill(markup)
        await call()
        await shows(".field:has(:focus) [role=alert]", "value is required")
        await page.getByLabel("count", { exact: true }).fill("2")
        await call()
        await shows("#call [role=status]", "Succeeded in")
        assert.strictEqual(
          await page.textContent("#call pre"),
          JSON.stringify({ by: markup, item: markup, count: 2 }, undefined, 2)
        )
        await isSound()

        await page.click("text=All services")
        await shows("#usage a", `user ${markup}`)
        await isSound()
        await page.click("#services a:text-is('Die')")
        await call()
        assert.match(
          (await page.getAttribute("#call a", "href"))!,
          /^#\/failures\?reference=[\w-]+$/
        )

        await page.click("nav >> text=Work")
        await shows("#migrations", `${markup}971in 5 s`)
        await shows("#cascades", `${markup}${markup}11,200`)
        await shows(".empty", "No workflows")
        assert.strictEqual(await page.locator("#migrations a").count(), 1)
        await isSound()

        await page.goto(`${callsOnly}/#/services/Order`)
        await shows("#call", "allowEdits")
        assert.strictEqual(await page.locator("#call form").count(), 0)
      })
    }).pipe(Effect.scoped, Effect.provide(Platform))
  }
)
