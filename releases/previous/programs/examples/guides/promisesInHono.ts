import { NotAuthorized } from "distri"
import { connect } from "distri/promises"
import { type Context, Hono } from "hono"
import { Feed, Me } from "../chat/api.ts"

/** The server's own login. */
declare const userOf: (c: Context) => Promise<{ id: string }>

const cloud = await connect()

export default new Hono()
  .get("/rooms/:room", async (c) => {
    const user = cloud.as(Me, await userOf(c))
    return c.json(await user.call(Feed, c.req.param(), { signal: c.req.raw.signal }))
  })
  .onError((error, c) => c.text(error.message, error instanceof NotAuthorized ? 403 : 500))
