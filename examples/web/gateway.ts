/** The gateway. With the variable TOKEN, it requires that token for writes. */
import { Client } from "distri"
import { Gateway, type GatewayOptions } from "distri/gateway"
import { DistriNode } from "distri/node"
import { Effect, Layer } from "effect"
import { HttpStaticServer } from "effect/http"
import { hash } from "node:crypto"
import { Notes, Shout } from "./api.ts"

const { TOKEN } = process.env

/** Compares hashes, so that the time taken reveals nothing of the token. */
const findUser = (token = "") =>
  Effect.succeed({
    id: !TOKEN || hash("sha256", token) === hash("sha256", TOKEN) ? "editor" : "guest"
  })

const login: GatewayOptions = {
  authenticate: ({ cookies, token }) => findUser(token ?? cookies["token"]),
  authorize: (user, { action }) => action !== "write" || user.id === "editor"
}

export const layer = (listen: string, seeds: ReadonlyArray<string>, root: string) =>
  Gateway.layer({
    ...login,
    listen,
    services: [Shout],
    collections: [Notes],
    routes: HttpStaticServer.layer({ root })
  }).pipe(Layer.provide(Client.layer({ seeds })), Layer.provide(DistriNode.layer))
