/** Accounts, profiles and following. */
import { type Collection, db } from "distri"
import * as Jwt from "distri/gateway/Jwt"
import { DistriNode } from "distri/node"
import { Effect, Layer, Option } from "effect"
import { Kdf, Password } from "effect/crypto"
import * as Api from "./api.ts"
import { Follows, Users } from "./model.ts"

type User = Collection.Type<typeof Users>

export const tokens = Jwt.make({ secret: DistriNode.secret() })

const passwords = Password.layer({ algorithm: Kdf.pbkdf2Sha256 }).pipe(
  Layer.provide(Kdf.layerWebCrypto)
)
const hash = (password: string) => Effect.orDie(Password.Password.use((it) => it.hash(password)))
const matches = (password: string, { passwordHash }: User) =>
  Effect.orDie(Password.Password.use((it) => it.verify(password, passwordHash)))

/** A token may outlive its account. */
const byId = ({ id }: { readonly id: string }) =>
  Effect.mapError(
    db(Users).getOrFail(id),
    () => new Api.Unauthorized({ field: "token", text: "is invalid" })
  )

export const myself = Api.Me.use(byId)

export const findUser = (filter: { username: string } | { login: string }) =>
  Effect.map(db(Users).find({ filter }), ([user]) => user)

const named = Effect.fnUntraced(function* (username: string) {
  return (
    (yield* findUser({ username })) ??
    (yield* new Api.NotFound({ field: "profile", text: "not found" }))
  )
})

/** A user, as the caller sees them. */
export const profileOf = Effect.fnUntraced(function* (id: string) {
  const { bio, image, username } = yield* db(Users).getOrFail(id)
  const me = yield* Api.Me.optional
  const following =
    Option.isSome(me) && Option.isSome(yield* db(Follows).get(`${me.value.id}/${id}`))
  return { username, bio, image, following }
})

const accountOf = ({ bio, email, image, username }: Omit<User, "_id">, token: string) => ({
  user: { username, email, bio, image, token }
})

const taken = ({ index }: { readonly index: string }) =>
  new Api.Taken({ field: index, text: "has already been taken" })

const register = Api.Register.toLayer(function* ({ user: { email, password, username } }) {
  const passwordHash = yield* hash(password)
  const user = { username, email, login: email.toLowerCase(), passwordHash, bio: "", image: "" }
  const id = yield* db(Users).add(user).pipe(Effect.catchTag("DuplicateKey", taken))
  return accountOf(user, yield* tokens.sign({ id }))
})

const login = Api.Login.toLayer(function* ({ user: { email, password } }) {
  const user = yield* findUser({ login: email.toLowerCase() })
  if (user === undefined || !(yield* matches(password, user)))
    return yield* new Api.Unauthorized({ field: "credentials", text: "invalid" })
  return accountOf(user, yield* tokens.sign({ id: user._id }))
})

const getUser = Api.GetUser.toLayer(function* () {
  const session = yield* Api.Session
  return accountOf(yield* byId(session), session.token)
})

const updateUser = Api.UpdateUser.toLayer(function* ({ user: { password, ...changes } }) {
  const session = yield* Api.Session
  const user = { ...(yield* byId(session)), ...changes }
  const passwordHash = password === undefined ? user.passwordHash : yield* hash(password)
  yield* db(Users)
    .replace({ ...user, login: user.email.toLowerCase(), passwordHash })
    .pipe(Effect.catchTag("DuplicateKey", taken))
  return accountOf(user, session.token)
})

const getProfile = Api.GetProfile.toLayer(function* ({ username }) {
  return { profile: yield* profileOf((yield* named(username))._id) }
})

const follow = Api.Follow.toLayer(function* ({ username }) {
  const [{ _id: follower }, { _id: followee }] = [yield* myself, yield* named(username)]
  yield* db(Follows).replace(
    { _id: `${follower}/${followee}`, follower, followee },
    { upsert: true }
  )
  return { profile: yield* profileOf(followee) }
})

const unfollow = Api.Unfollow.toLayer(function* ({ username }) {
  const [{ _id: follower }, { _id: followee }] = [yield* myself, yield* named(username)]
  yield* db(Follows).deleteOne({ _id: `${follower}/${followee}` })
  return { profile: yield* profileOf(followee) }
})

export const users = Layer.mergeAll(
  register,
  login,
  getUser,
  updateUser,
  getProfile,
  follow,
  unfollow
).pipe(Layer.provide(passwords))
