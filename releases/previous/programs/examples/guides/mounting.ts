import { serve } from "@hono/node-server"
import { Gateway } from "distri/gateway"
import * as Jwt from "distri/gateway/Jwt"
import { DistriNode } from "distri/node"
import { Hono } from "hono"
import { Shout } from "../web/api.ts"

const { authenticate } = Jwt.make({ secret: DistriNode.secret() })

const gateway = Gateway.mount({ services: [Shout], authenticate, basePath: "/api" })
const app = new Hono().all("/api/*", (c) => gateway.fetch(c.req.raw))
serve(app).on("upgrade", gateway.upgrade)

// In Next.js:
const { fetch } = Gateway.mount({ services: [Shout], authenticate, basePath: "/api" })
export {
  fetch as GET,
  fetch as POST,
  fetch as PUT,
  fetch as PATCH,
  fetch as DELETE,
  fetch as OPTIONS
}
