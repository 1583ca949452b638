/** Accounts with passwords. The gateway turns the token of a request into `Me`. */
import { Collection, db } from "distri"
import * as Jwt from "distri/gateway/Jwt"
import { DistriNode } from "distri/node"
import { Effect, Layer, Option, Schema } from "effect"
import { Kdf, Password } from "effect/crypto"
import { Login, WrongPassword } from "./api.ts"

export const tokens = Jwt.make({ secret: DistriNode.secret() })

export class Accounts extends Collection.make("accounts", {
  document: Schema.Struct({ _id: Schema.String, hash: Schema.String })
}) {}

export const login = Login.toLayer(function* ({ name, password }) {
  const { hash, verify } = yield* Password.Password
  const account = yield* db(Accounts).get(name)
  if (Option.isNone(account))
    yield* db(Accounts).add({ _id: name, hash: yield* Effect.orDie(hash(password)) })
  else if (!(yield* Effect.orDie(verify(password, account.value.hash))))
    return yield* new WrongPassword()
  return yield* tokens.sign({ id: name })
}).pipe(
  Layer.provide(Password.layer({ algorithm: Kdf.pbkdf2Sha256 })),
  Layer.provide(Kdf.layerWebCrypto)
)
