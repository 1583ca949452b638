import { connect } from "distri/promises"
import { Notes, Shout } from "../../web/api.ts"

const render = (change: unknown) => document.body.append(JSON.stringify(change))

const cloud = await connect({ url: location.origin })
await cloud.call(Shout, { text: "hello" })
for await (const change of cloud.collection(Notes).watch({ from: "start" })) render(change)
