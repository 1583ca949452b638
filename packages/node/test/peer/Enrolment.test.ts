// @module-tag long
import { assert, it } from "@effect/vitest"
import { Client, Refuse } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as fs from "node:fs"
import * as path from "node:path"
import { newFolder } from "../../../harness/newFolder.ts"
import * as CloudKeys from "../../src/cloudKeys.ts"
import { Invite, NodePeer } from "../../src/index.ts"
import { cloudKeyOf, newSecret, startCloud, tagOf } from "../../../harness/peer/cloud.ts"

it.live("[PE14] an invite enrols one key, which may repeat its enrolment", () =>
  Effect.gen(function* () {
    const { home, invite, start } = yield* startCloud()
    const line = yield* invite("ana")
    const mailed = `Welcome!\r\n> ${line.replaceAll(/.{70}/g, "$&\r\n> ")}\r\nSee you`
    const ana = yield* NodePeer.enrol(mailed, home("ana"))
    assert.deepStrictEqual(yield* NodePeer.enrol(line, home("ana")), ana)
    assert.strictEqual(yield* tagOf(NodePeer.enrol(line, home("thief"))), "InviteUsed")
    assert.strictEqual(
      yield* tagOf(NodePeer.enrol(yield* invite("ana"), home("lost"))),
      "NameInUse"
    )
    const other = yield* invite("ben")
    assert.strictEqual(yield* tagOf(NodePeer.enrol(other, home("ana"))), "PeerFolderRefused")
    const racing = ["one", "two"].map((folder) => tagOf(NodePeer.enrol(other, home(folder))))
    assert.sameMembers(yield* Effect.all(racing, { concurrency: 2 }), ["succeeded", "InviteUsed"])

    assert.strictEqual((yield* start("ana")).id, ana.id)
    assert.strictEqual(fs.statSync(path.join(home("ana").folder, "peer.json")).mode & 0o077, 0)
    assert.include((yield* Effect.flip(start("ana"))).message, "another process uses the folder")
    assert.include((yield* Effect.flip(start("thief"))).message, "has no peer")
  })
)

it.live("[PE14] an invite that is altered, expired or of another cloud enrols no key", () =>
  Effect.gen(function* () {
    const { home, invite, key, seeds } = yield* startCloud()
    const line = yield* invite("ana")
    const [, terms = ""] = line.split(".")
    const renamed = Buffer.from(Buffer.from(terms, "base64url").toString().replace("ana", "eve"))
    for (const altered of [
      "",
      line.slice(0, -1),
      line.replace(terms, renamed.toString("base64url"))
    ])
      assert.strictEqual(yield* tagOf(NodePeer.enrol(altered, home("ana"))), "InviteInvalid")
    const old = yield* invite("ana", -60_000)
    assert.strictEqual(yield* tagOf(NodePeer.enrol(old, home("ana"))), "InviteExpired")

    const foreign = yield* Invite.make("ana", yield* cloudKeyOf(newSecret()), { nodes: seeds })
    assert.include(
      (yield* Effect.flip(NodePeer.enrol(foreign, home("ana")))).message,
      "it has another cloud key"
    )
    assert.isUndefined(CloudKeys.make(key).readInvite(foreign))
    assert.strictEqual((yield* NodePeer.enrol(line, home("ana"))).name, "ana")
  })
)

it.live("[AC16] no peer enrols under a name that the node trusts with users", () =>
  Effect.gen(function* () {
    const { enrol } = yield* startCloud()
    assert.strictEqual(yield* tagOf(enrol("proxy")), "NameInUse")
  })
)

it.live("a peer that the cloud refuses takes no more views", () =>
  Effect.gen(function* () {
    const { join, seeds, services } = yield* startCloud()
    const [ana, ben] = [yield* join("ana"), yield* join("ben")]
    yield* ana.publishInfo([photo])
    yield* ana.grantResource(ben.id, photo.name, 3)
    yield* ben.accessResource(ana.id, photo.name)
    yield* Client.use(({ call }) => call(Refuse, { name: "client/ben" })).pipe(
      Effect.provide(Layer.provide(Client.layer({ seeds }), Layer.succeedContext(services)))
    )
    assert.notStrictEqual(yield* tagOf(ben.accessResource(ana.id, photo.name)), "succeeded")
    assert.strictEqual((yield* ana.sharedImages)[0]?.used, 1)
  })
)

it.live(
  "[PE15] peers and grants survive a gradual key rotation; only peers survive an abrupt one",
  () =>
    Effect.gen(function* () {
      const root = yield* newFolder
      const [first, second, third] = [newSecret(), newSecret(), newSecret()]
      const id = yield* Effect.gen(function* () {
        const { join } = yield* startCloud(root, first)
        const [ana, ben] = [yield* join("ana"), yield* join("ben")]
        yield* ana.publishInfo([photo])
        yield* ana.grantResource(ben.id, photo.name, 10)
        yield* ben.accessResource(ana.id, photo.name)
        return ana.id
      }).pipe(Effect.scoped)

      for (const secret of [`${first}\n${second}`, `${second}\n${first}`, second])
        yield* Effect.gen(function* () {
          const ben = yield* (yield* startCloud(root, secret)).start("ben")
          assert.deepStrictEqual((yield* ben.accessResource(id, photo.name)).bytes, photo.bytes)
        }).pipe(Effect.scoped)

      const { enrol, home, invite, start } = yield* startCloud(root, third)
      assert.strictEqual(yield* tagOf(enrol("ana")), "PeerFolderRefused")
      for (const name of ["ana", "ben"])
        yield* NodePeer.enrol(yield* invite(name), { ...home(name), again: true })
      const [ana, ben] = [yield* start("ana"), yield* start("ben")]
      assert.strictEqual(ana.id, id)
      assert.strictEqual(yield* tagOf(ben.accessResource(id, photo.name)), "GrantUnusable")
      yield* ana.grantResource(ben.id, photo.name, 1)
      assert.deepStrictEqual((yield* ben.accessResource(id, photo.name)).bytes, photo.bytes)
    })
)

const photo = { name: "cat.jpg", bytes: Uint8Array.of(1, 2, 3) }
