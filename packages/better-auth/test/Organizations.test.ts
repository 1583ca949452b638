import { assert } from "@effect/vitest"
import { APIError } from "better-auth/api"
import { organization } from "better-auth/plugins/organization"
import { Deferred, Effect, Fiber } from "effect"
import { long } from "../../harness/tags.ts"
import { BetterAuth } from "../src/index.ts"
import { emailAndPassword, Me, start, test } from "./program.ts"

const all = { concurrency: "unbounded" } as const

/** Ada owns an organisation, and Bo has an account. */
function* tenant(hooks: { onSession?: () => Promise<void>; onHook?: (name: string) => void } = {}) {
  const note = (name: string) => async () => hooks.onHook?.(name)
  const auth = BetterAuth.make(Me, {
    emailAndPassword,
    user: { deleteUser: { enabled: true } },
    databaseHooks: { session: { update: { before: async () => hooks.onSession?.() } } },
    plugins: [
      organization({
        teams: { enabled: true },
        requireEmailVerificationOnInvitation: false,
        organizationHooks: {
          beforeAcceptInvitation: note("before"),
          afterAcceptInvitation: note("after")
        }
      })
    ]
  })
  const node = yield* start(auth)
  const [ada, bo] = [yield* node.signUp("ada"), yield* node.signUp("bo")]
  const { json } = yield* node.auth("/organization/create", { name: "A", slug: "a" }, ada.login)
  const organizationId: string = json.id
  const userId: string = bo.json.user.id
  const post = ({ login }: typeof ada, route: string, body?: object) =>
    node.auth(`/organization/${route}`, { organizationId, ...body }, login)
  const stored = (model: string, key: string, filter = {}) =>
    Effect.map(node.documents.read({ collection: `auth-${model}`, filter }, {}), ({ found }) =>
      found.map(({ document }) => document[key])
    )
  return {
    ...node,
    ada,
    bo,
    post,
    stored,
    userId,
    adasId: json.members[0].id as string,
    rolesOfBo: stored("member", "role", { userId }),
    invite: Effect.map(
      post(ada, "invite-member", { email: "bo@example.com", role: "admin" }),
      (reply) => ({ invitationId: reply.json.id })
    ),
    add: node.onNode(
      auth.use(({ api }) => api.addMember({ body: { organizationId, userId, role: "member" } }))
    ),
    store: (_id: string, role: string) =>
      node.documents.execute({
        _tag: "AddDocument",
        collection: "auth-member",
        document: { _id, organizationId, userId, role, createdAt: new Date() }
      })
  }
}

long(test)("[AC42] a user becomes a member of an organisation or a team only once", function* () {
  const { ada, add, bo, invite, post, rolesOfBo, stored, userId } = yield* tenant()
  const invitation = yield* invite
  yield* Effect.all([add, add, add].map(Effect.exit), all)
  assert.deepEqual(yield* rolesOfBo, ["member"])
  const { json } = yield* post(bo, "accept-invitation", invitation)
  assert.equal(json.code, "USER_IS_ALREADY_A_MEMBER_OF_THIS_ORGANIZATION")
  assert.deepEqual(yield* rolesOfBo, ["member"])

  const [teamId] = yield* stored("team", "_id")
  const join = post(ada, "add-team-member", { teamId, userId })
  yield* Effect.all([join, join, join], all)
  assert.lengthOf(yield* stored("teamMember", "_id", { userId }), 1)
})

long(test)("[AC42] a removal or a new role covers all memberships that are stored", function* () {
  const { ada, bo, post, rolesOfBo, store } = yield* tenant()
  for (const [change, roles] of [
    [post(ada, "remove-member", { memberIdOrEmail: "bo@example.com" }), []],
    [post(bo, "leave"), []],
    [post(ada, "update-member-role", { memberId: "2", role: "member" }), ["member"]]
  ] as const) {
    yield* Effect.all([store("1", "admin"), store("2", "admin")])
    assert.equal((yield* change).status, 200)
    assert.deepEqual(yield* rolesOfBo, [...roles])
  }
})

const against = (id: string) => ({ memberId: id, memberIdOrEmail: id, role: "member" })

for (const route of ["leave", "remove-member", "update-member-role"])
  test(`[AC43] one owner remains after two calls of ${route} at once`, function* () {
    const { ada, adasId, bo, post, store, stored } = yield* tenant()
    yield* store("bo", "admin,owner")
    const replies = yield* Effect.all(
      [post(ada, route, against("bo")), post(bo, route, against(adasId))],
      all
    )
    assert.sameMembers(
      replies.map(({ status }) => status),
      [200, 400]
    )
    assert.lengthOf(yield* stored("member", "_id", { role: { $contains: "owner" } }), 1)
  })

long(test)(
  "[AC45] of two owners who delete their accounts at once, one stays for the members",
  function* () {
    const { ada, auth, bo, documents, post, store, stored } = yield* tenant()
    yield* store("cy", "admin")
    const collection = "auth-member"
    yield* documents.execute({
      _tag: "UpdateDocument",
      collection,
      id: "cy",
      set: { userId: "cy" }
    })
    yield* store("bo", "admin,owner")
    const remove = ({ login }: typeof ada) => auth("/delete-user", {}, login)
    const replies = yield* Effect.forEach([ada, bo], remove, all)
    assert.sameMembers(
      replies.map(({ json, status }) => json.code ?? status),
      [200, "USER_IS_THE_ONLY_OWNER"]
    )
    assert.lengthOf(yield* stored("account", "_id"), 1)
    const last = replies[0]!.status === 200 ? bo : ada
    assert.equal((yield* post(last, "delete")).status, 200)
    assert.equal((yield* remove(last)).status, 200)
  }
)

long(test)("[AC43] an invitation is accepted together with its member, and once", function* () {
  const seen: Array<string> = []
  const hooks: Parameters<typeof tenant>[0] = { onHook: (name) => void seen.push(name) }
  const { bo, invite, post, rolesOfBo, stored } = yield* tenant(hooks)
  const accept = post(bo, "accept-invitation", yield* invite)
  // The request gets no further, as if its node had ended.
  const stuck = yield* Deferred.make<(error: unknown) => void>()
  hooks.onSession = () =>
    new Promise((_, reject) => Deferred.doneUnsafe(stuck, Effect.succeed(reject)))
  const first = yield* Effect.forkChild(accept)
  const fail = yield* Deferred.await(stuck)
  assert.deepEqual(yield* stored("invitation", "status"), ["pending"])

  delete hooks.onSession
  const replies = yield* Effect.all([accept, accept], all)
  assert.sameMembers(
    replies.map(({ json }) => json.code ?? json.invitation.status),
    ["accepted", "INVITATION_NOT_FOUND"]
  )
  fail(new APIError("BAD_REQUEST"))
  yield* Fiber.join(first)
  assert.deepEqual(yield* stored("invitation", "status"), ["accepted"])
  assert.deepEqual(yield* rolesOfBo, ["admin"])
  assert.deepEqual(seen, ["before", "before", "before", "after"])
})
