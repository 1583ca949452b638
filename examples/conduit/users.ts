/** Accounts, profiles and following. */
import { type Collection, db } from "distri"
import * as Jwt from "distri/gateway/Jwt"
import { DistriNode } from "distri/node"
import { Effect, Option } from "effect"
import * as Api from "./api.ts"
import { Follows, Users } from "./model.ts"
import { hash, matches } from "./passwords.ts"

type User = Collection.Type<typeof Users>

/** The handlers sign a token, and the gateway checks it. */
export const tokens = Jwt.make({ secret: DistriNode.secret() })

/** A token may outlive its account. */
const byId = ({ id }: { readonly id: string }) =>
  Effect.mapError(
    db(Users).getOrFail(id),
    () => new Api.Unauthorized({ field: "token", text: "is invalid" })
  )

/** Each login has a token, so each is a `Session` too. */
export const sessionLookup = Api.Session.toLayer(() => Effect.succeed(true))

/** The caller's document. */
export const myself = Api.Me.use(byId)

export const findUser = Effect.fnUntraced(function* (
  filter: { username: string } | { login: string }
) {
  const [user] = yield* db(Users).find({ filter })
  return user
})

const named = Effect.fnUntraced(function* (username: string) {
  const user = yield* findUser({ username })
  if (user === undefined) return yield* new Api.NotFound({ field: "profile", text: "not found" })
  return user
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

/** Each unique index of `Users` has the name of the field that the caller has sent. */
const taken = ({ index }: { readonly index: string }) =>
  new Api.Taken({ field: index, text: "has already been taken" })

export const register = Api.Register.toLayer(function* ({ user: { email, password, username } }) {
  const passwordHash = yield* hash(password)
  const user = { username, email, login: email.toLowerCase(), passwordHash, bio: "", image: "" }
  const id = yield* db(Users).add(user).pipe(Effect.catchTag("DuplicateKey", taken))
  return accountOf(user, yield* tokens.sign({ id }))
})

export const login = Api.Login.toLayer(function* ({ user: { email, password } }) {
  const user = yield* findUser({ login: email.toLowerCase() })
  if (user === undefined || !(yield* matches(password, user.passwordHash)))
    return yield* new Api.Unauthorized({ field: "credentials", text: "invalid" })
  return accountOf(user, yield* tokens.sign({ id: user._id }))
})

export const getUser = Api.GetUser.toLayer(function* () {
  const session = yield* Api.Session
  const user = yield* byId(session)
  return accountOf(user, session.token)
})

export const updateUser = Api.UpdateUser.toLayer(function* ({ user: { password, ...changes } }) {
  const session = yield* Api.Session
  const before = yield* byId(session)
  const user = { ...before, ...changes }
  const passwordHash = password === undefined ? user.passwordHash : yield* hash(password)
  yield* db(Users)
    .replace({ ...user, login: user.email.toLowerCase(), passwordHash })
    .pipe(Effect.catchTag("DuplicateKey", taken))
  return accountOf(user, session.token)
})

export const getProfile = Api.GetProfile.toLayer(function* ({ username }) {
  const user = yield* named(username)
  return { profile: yield* profileOf(user._id) }
})

export const follow = Api.Follow.toLayer(function* ({ username }) {
  const { _id: follower } = yield* myself
  const { _id: followee } = yield* named(username)
  yield* db(Follows).replace(
    { _id: `${follower}/${followee}`, follower, followee },
    { upsert: true }
  )
  return { profile: yield* profileOf(followee) }
})

export const unfollow = Api.Unfollow.toLayer(function* ({ username }) {
  const { _id: follower } = yield* myself
  const { _id: followee } = yield* named(username)
  yield* db(Follows).deleteOne({ _id: `${follower}/${followee}` })
  return { profile: yield* profileOf(followee) }
})
