/** What is new in the command `distri`: `compat` of queues and users, and the flags. */
import { Client, CloudNode, Collection } from "distri"
import { Effect, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as path from "node:path"
import { distri, helpOf } from "./command.ts"
import { has, listen, reaches, run } from "./support.ts"

const here = (name: string) => path.join(import.meta.dirname, name)

const [compared] = await distri(["compat", here("before.ts"), here("after.ts")], { status: 1 })
has(compared.oldClients, { compatible: false, differences: [{ name: "Pay", path: "user" }] })
has(compared.oldWork, {
  compatible: false,
  differences: [{ kind: "queue", name: "mails", path: "payload.to", outcome: "waits" }]
})

class Codes extends Collection.make("codes", {
  document: Schema.Struct({ _id: Schema.String, until: Schema.Date })
}) {}

const addsAnExpiry = Effect.fnUntraced(function* (address: string) {
  const client = yield* Client
  const codes = client.collection(Codes)
  yield* codes.create
  yield* codes.add({ _id: "old", until: new Date(Date.now() - 3_600_000) })
  yield* codes.add({ _id: "new", until: new Date(Date.now() + 3_600_000) })
  const args = ["db", "index", "codes", "--expires", "until", "--address", address]
  yield* Effect.promise(() => distri(args))
  yield* reaches(codes.distinct("_id", {}), ["new"])
})

await run(
  CloudNode.use(({ address }) =>
    Effect.provide(addsAnExpiry(address), Client.layer({ seeds: [address] }))
  ).pipe(Effect.provide(CloudNode.layer(RpcGroup.make(), { listen })))
)

const lines = fs.readFileSync(here("flags.txt"), "utf8").split("\n")
const flagsOf = (command: string) =>
  lines.find((line) => line.startsWith(`${command}:`))!.match(/--[\w-]+/g)!

// Each command costs a process. The others are as in 0.1.0, whose record checks them.
for (const command of ["check", "db index"]) {
  const words = (await helpOf(command.split(" "))).split(/[^\w-]+/)
  for (const flag of [...flagsOf("distri"), ...flagsOf(`distri ${command}`)])
    assert.ok(words.includes(flag), `distri ${command} has lost ${flag}`)
}

console.log("ok cli: compat, db index --expires, flags")
