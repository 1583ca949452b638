import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { afterAll, assert, beforeAll, it } from "@effect/vitest"
import { checkSeed } from "@distri/simulation/app/check"
import { Effect } from "effect"
import { long } from "../../harness/tags.ts"
import { makeBackup } from "./rehearsal/backup.ts"
import { type Release, shop } from "./rehearsal/shop.ts"

const folder = mkdtempSync(join(tmpdir(), "rehearsal-"))
const from = join(folder, "shop.backup")
beforeAll(() => Effect.runPromise(makeBackup(from, 20, 2)))
afterAll(() => rmSync(folder, { recursive: true }))

const thereAndBack = (next: Release) =>
  checkSeed(shop(next), { from, previous: shop("previous") }, 1)

const deploy = (previous: Release, next: Release) =>
  checkSeed(shop(next), { from, previous: shop(previous), rollback: false }, 1)

long(it.live)(
  "[SIM31] [SIM33] a changed result of an activity is reported, without the result",
  () =>
    Effect.map(deploy("previous", "activity"), ({ finding }) => {
      assert.match(
        finding!.detail,
        /^after the deploy: the workflow Remind cannot go on in this release.*charge/
      )
      assert.notInclude(finding!.detail, "secret")
    })
)

long(
  it.live.each([
    ["required", /^during the deploy: .*"orders" has documents that do not match.* at currency/m],
    ["unique", /^during the deploy: .*"orders" has duplicates in the new unique index "email"/m]
  ] as const)
)("[SIM31] the deploy %s is reported", ([release, expected]) =>
  Effect.map(deploy("previous", release), ({ finding }) => assert.match(finding!.detail, expected))
)

long(it.live)("[DB66] an index that only the handlers declare is reported with its command", () =>
  Effect.map(deploy("previous", "unlisted"), ({ finding }) =>
    assert.match(
      finding!.detail,
      /^during the deploy: calls of Place .*lacks the unique index "email".*distri db index orders email --name email --unique/s
    )
  )
)

long(it.live)("[DB73] a read that has had to upgrade documents is named", () =>
  Effect.map(deploy("previous", "by currency"), ({ finding, notes }) => {
    assert.isUndefined(finding)
    assert.match(notes!.join(), /Price reads orders by currency, .*: it has examined \d+ documents/)
  })
)

long(it.live)("[SIM31] a compatible deploy passes, and so does its rollback", () =>
  Effect.map(thereAndBack("good"), ({ finding }) => assert.isUndefined(finding))
)

long(it.live)("[SIM31] a deploy that the old release cannot follow fails its rollback", () =>
  Effect.map(thereAndBack("one-way"), ({ finding }) =>
    assert.match(finding!.detail, /^after the rollback: the workflow Remind/)
  )
)

long(it.live)("[SIM32] an index that the previous release lacks too is only mentioned", () =>
  Effect.map(deploy("unlisted", "unlisted"), ({ finding, notes }) => {
    assert.isUndefined(finding)
    assert.match(notes!.join(), /also without the deploy.*unique index "email"/)
  })
)

it.live("[SIM33] a missing or damaged backup is refused", () =>
  Effect.gen(function* () {
    const cut = join(folder, "cut.backup")
    const refusal = Effect.map(Effect.flip(checkSeed(shop("good"), { from: cut }, 1)), String)
    assert.include(yield* refusal, "cut.backup cannot be read")
    writeFileSync(cut, readFileSync(from).subarray(0, -9))
    assert.include(yield* refusal, "cut.backup is not a readable backup")
  })
)
