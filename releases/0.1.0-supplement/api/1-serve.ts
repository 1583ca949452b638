// `distri/serve` as a real process: its variables, its roles, and SIGTERM while a request runs.
import * as Jwt from "distri/gateway/Jwt"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { fork } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import * as fs from "node:fs"
import * as path from "node:path"
import { distri, eventually, freeAddresses, has, temporary } from "../../2026-12-27/api/support.ts"

const file = temporary()
const [first = "", second = "", http = "", alone = ""] = await freeAddresses(4)
const shared = { DISTRI_KEY: randomBytes(32).toString("base64"), DISTRI_SECRET: randomBytes(32).toString("hex"), DISTRI_NAME: "a", DISTRI_DATA: file("data"), DISTRI_HTTP: http }
const token = await Effect.runPromise(Jwt.make({ secret: shared.DISTRI_SECRET }).sign({ id: "ada" }))

const start = (env: Record<string, string>) => {
  const child = fork(path.join(import.meta.dirname, "served.ts"), { env: { ...process.env, ...shared, ...env } })
  process.once("exit", () => child.kill("SIGKILL"))
  const ended = once(child, "exit")
  return { child, stop: async () => (child.kill("SIGTERM"), assert.deepEqual(await ended, [0, null])) }
}
const ask = (address: string, path: string, method = "GET", headers = {}) => fetch(`http://${address}${path}`, { method, headers: { authorization: `Bearer ${token}`, ...headers } })
const isReady = (address: string) => ask(address, "/health/ready").then(({ ok }) => ok, () => false)
const ready = (address: string, wanted = true) => Effect.runPromise(eventually(Effect.promise(() => isReady(address)), (is) => is === wanted))

// By default one process has both. The gateway drains first, so a running request can still use the node.
const both = start({ DISTRI_NODES: first })
const [{ out }] = await Promise.all([distri(["client", "gateway", "--json"], { env: { DISTRI_KEY: shared.DISTRI_KEY } }), ready(http)])
has(await fetch(`http://${http}/notes/anonymous`, { method: "PUT" }), { status: 401 })
has(await ask(http, "/notes/early", "PUT"), { status: 204 })
const late = ask(http, "/notes/late", "PUT", { cookie: "late=1" })
await Promise.race([once(both.child, "message"), late])
const stopped = both.stop()
await ready(http, false)
both.child.send("go on")
has(await late, { status: 204 })
await stopped

// A node alone, on the same folder at another address; and a gateway alone, with a client key.
const node = start({ DISTRI_ROLE: "node", DISTRI_NODES: second, DISTRI_SELF: second })
const gateway = start({ DISTRI_ROLE: "gateway", DISTRI_NODES: second, DISTRI_HTTP: alone, DISTRI_KEY: out[0].key, DISTRI_DATA: file("unused") })
await ready(alone)
has(await ask(alone, "/notes/apart", "PUT"), { status: 204 })
for (const _id of ["early", "late", "apart"]) has(await (await ask(alone, `/collections/notes/${_id}`)).json(), { _id, by: "ada" })
await assert.rejects(ask(http, "/health/live"), "a node alone has no gateway")
assert.ok(!fs.existsSync(file("unused")), "a gateway alone has no node")
await Promise.all([gateway.stop(), node.stop()])
console.log("ok serve: variables, roles, SIGTERM")
