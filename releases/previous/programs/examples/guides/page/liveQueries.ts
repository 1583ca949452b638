import { paged } from "distri"
import { connect } from "distri/promises"
import { Feed, History } from "../../chat/api.ts"

const render = (value: unknown) => document.body.replaceChildren(JSON.stringify(value))

const payload = encodeURIComponent(JSON.stringify({ room: "red" }))
const events = new EventSource(`/live/Feed?payload=${payload}`)
events.addEventListener("message", ({ data }) => render(JSON.parse(data).value))

const cloud = await connect({ url: location.origin })
for await (const { value } of cloud.live(Feed, { room: "red" })) render(value)

for await (const { value } of cloud.live(paged(History), { room: "red" })) {
  render(value.documents)
  if (value.documents.length < 200) value.loadMore()
}
