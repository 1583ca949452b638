/** What drawn calls cannot reach: signed requests. The simulator answers those that go out. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { Client } from "distri"
import { Gateway } from "distri/gateway"
import { Sim } from "distri/simulation"
import { Effect, Layer } from "effect"
import { createHmac } from "node:crypto"
import * as Api from "../api.ts"
import { app } from "../app.ts"
import { auth } from "../auth.ts"

it.live("a signed request opens one ticket, whose escalation is delivered", () => {
  let ada: Api.Me["Service"] | undefined
  const signUp = Layer.effectDiscard(Effect.map(auth.addUser({ name: "ada" }), (me) => (ada = me)))
  const attempted = new Set<string | null>()
  const delivered: Array<readonly [body: string, signature: string | null]> = []
  /** Refuses the first attempt of each. */
  const receive = async (request: Request) => {
    const id = request.headers.get("x-delivery")
    if (!attempted.has(id)) return (attempted.add(id), new Response("", { status: 500 }))
    delivered.push([await request.text(), request.headers.get("x-signature")])
    return new Response()
  }

  const story = Effect.gen(function* () {
    const [{ call }, http] = [yield* Client, yield* Gateway]
    const orgId = yield* call(Api.CreateOrg, { name: "Acme", slaSeconds: 5 })
    const { secret } = yield* call(Api.SetWebhook, { orgId, url: "https://acme.test/hook" })
    const sign = (body: string) => createHmac("sha256", secret).update(body).digest("hex")
    const post = (body: string, headers: Record<string, string> = { "x-signature": sign(body) }) =>
      Effect.promise(async () => {
        const init = { method: "POST", body, headers }
        const response = await http.fetch(new Request(`${http.url}/inbound/${orgId}`, init))
        return response.text().then(() => response.status)
      })
    const draft = { subject: "Fire", body: "Grüße", requester: "Cy" }
    const raw = JSON.stringify(draft, null, 1)
    const wrong = [post(raw, { "x-signature": sign("") }), post(raw, {}), post("{}")]
    assert.deepStrictEqual(yield* Effect.all(wrong), [400, 400, 400])
    assert.deepStrictEqual([yield* post(raw), yield* post(raw)], [200, 200])
    const { ticketId } = yield* call(Api.OpenTicket, { orgId, ...draft })
    yield* call(Api.AddComment, { ticketId, text: "On it." })

    yield* Effect.sleep("10 seconds")
    for (const [body, signature] of delivered) assert.strictEqual(signature, sign(body))
  })

  return Sim.run({
    seed: 1,
    nodes: 1,
    clients: 1,
    fetch: receive,
    node: ({ address }) => Layer.provideMerge(signUp, app.node({ listen: address })),
    client: () => Effect.void,
    verify: ({ nodes }) =>
      story.pipe(
        Api.Me.as(ada!),
        Effect.provide(app.gateway({ listen: "127.0.0.1:0" })),
        Effect.provide(Client.layer({ seeds: nodes }))
      )
  }).pipe(
    Effect.map(({ violations }) => assert.deepStrictEqual(violations, [])),
    Effect.map(() => delivered.map(([body]) => JSON.parse(body))),
    Effect.map((all) => all.map(({ event, number }) => `${number} ${event}`)),
    Effect.map((all) => assert.sameMembers(all, ["1 opened", "2 opened", "1 escalated"]))
  )
})
