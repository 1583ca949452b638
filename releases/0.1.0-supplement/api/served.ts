// The process that `1-serve.ts` starts: a node and a gateway, set up by the environment alone.
import { Client, CloudNode, Collection, Service } from "distri"
import { Gateway } from "distri/gateway"
import * as Jwt from "distri/gateway/Jwt"
import { DistriNode } from "distri/node"
import { serve } from "distri/serve"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { once } from "node:events"
import { Me } from "../../2026-12-27/api/shop.ts"

class Notes extends Collection.make("notes", { document: Schema.Struct({ _id: Schema.String, by: Schema.String }) }) {}
class Save extends Service.make("Save", { http: "PUT /notes/:id", user: Me, payload: Schema.Struct({ id: Schema.String }) }) {}

const save = Save.toLayer(Effect.fn(function* ({ id }) {
  yield* (yield* Client).collection(Notes).add({ _id: id, by: (yield* Me).id })
}, Effect.orDie))

const tokens = Jwt.make({ secret: DistriNode.secret() })
/** A request with the cookie `late` waits in the gateway until the parent lets it go on. */
const held = Effect.promise(() => (process.send!("waiting"), once(process, "message")))

serve({
  node: (settings) => CloudNode.layer(RpcGroup.make(Save), { ...settings, collections: [Notes] }).pipe(Layer.provide(save)),
  gateway: ({ listen }) => Gateway.layer({
    listen, services: [Save], collections: [Notes], stopDelay: 0,
    authenticate: ({ cookies, token }) => Effect.andThen(cookies["late"] ? held : Effect.void, tokens.authenticate({ token }))
  })
})
