import { connect } from "distri/promises"
import { Feed, Me, NotInRoom, Post } from "../chat/api.ts"
import { Notes } from "../web/api.ts"
import { Accounts } from "./shop.ts"

await using cloud = await connect()
const ada = cloud.as(Me, { id: "ada" })
try {
  await ada.call(Post, { room: "red", text: "hello" })
} catch (error) {
  if (!(error instanceof NotInRoom)) throw error
}
for await (const { value } of ada.live(Feed, { room: "red" })) console.log(value)

const signal = AbortSignal.timeout(1000)

const notes = cloud.collection(Notes)
await notes.create()
const { id } = await notes.add({ text: "milk" })
const found = await notes.get(id) // { document, rev }, or undefined
for await (const change of notes.watch({ from: "start", signal })) console.log(change)
console.log(found)

await cloud.transaction(async (tx) => {
  const accounts = tx.collection(Accounts)
  const from = await accounts.get("ada")
  if (from === undefined || from.balance < 5) throw new Error("not enough")
  await accounts.update("ada", { inc: { balance: -5 } })
  await accounts.update("bob", { inc: { balance: 5 } })
})
