/** What a page claims and connects with when its token function answers late, not at all, or ever differently. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { constVoid } from "effect/Function"
import { Session } from "../src/page/Session.ts"

it.effect("[UI5] a session that is over takes no token of the next user", () =>
  Effect.gen(function* () {
    const answers = Latch.makeUnsafe(false)
    const session = new Session(Effect.as(answers.await, "bob"))
    const asked = yield* Effect.forkChild(session.token, { startImmediately: true })
    session.isOver = true
    yield* answers.open
    assert.deepEqual([yield* Fiber.join(asked), yield* session.token], ["", ""])
  })
)

it.effect.each(["ada.2", "bob", ""])("[UI5] a call without a token claims the next: %j", (next) =>
  Effect.gen(function* () {
    const { login, session } = ofAda()
    login.token = ""
    const claim = yield* session.claim
    login.token = next
    yield* session.tokens.ask
    assert.deepEqual(claim(), { user: "ada", token: next })
  })
)

it.effect("[UI5] a function is still asked if its token has changed between all calls", () =>
  Effect.gen(function* () {
    const { login, session } = ofAda()
    for (login.token of ["ada.1", "ada.2", "ada.3", "ada.4", "ada.5", "bob"])
      assert.equal((yield* session.claim)().token, login.token)
  })
)

it.effect("[UI5] a call that is sent later has the claim of the moment when it was made", () =>
  Effect.gen(function* () {
    const { login, session } = ofAda()
    login.token = "bob"
    const asCaller = session.pin()
    login.token = "ada"
    assert.equal((yield* asCaller(session.claim))().token, "bob")
  })
)

/** Offline, after a greeting. */
const ofAda = () => {
  const login = { token: "ada" }
  const session = new Session(() => login.token, { onOtherUser: constVoid })
  session.onGreeting({ user: "ada", token: "ada" })
  return { login, session }
}
