import { connect } from "distri/promises"
import { Feed, Me, NotInRoom, Post } from "../chat/api.ts"

await using cloud = await connect()
const ada = cloud.as(Me, { id: "ada" })
try {
  await ada.call(Post, { room: "red", text: "hello" })
} catch (error) {
  if (!(error instanceof NotInRoom)) throw error
}
for await (const { value } of ada.live(Feed, { room: "red" })) console.log(value)
