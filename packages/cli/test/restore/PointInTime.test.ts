/** `distri restore --at` and `--changes`, on archives with known times. */
import type { Operation } from "@distri/store/command/Command"
import { digest } from "@distri/store/state/Digest"
import { empty } from "@distri/store/state/State"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { readdirSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs"
import { newFolder } from "../../../harness/newFolder.ts"
import { long } from "../../../harness/tags.ts"
import { commands, startNode } from "../inProcess.ts"
import { archiveWriter, timeOf } from "./archiveWriter.ts"

const { error, json, succeed, text } = commands()

it.live("[CB10] [CB11] restores each version, and each time inclusively", () =>
  Effect.gen(function* () {
    const { folder, gives, log, refuses } = yield* shop
    const files = readdirSync(folder, { recursive: true })
    for (const version of log.states.keys()) yield* gives(`--at v${version}`, version)
    yield* gives(at("10:59:29.999"), 2)
    yield* gives(at("10:59:30"), 3)
    assert.include(yield* gives(at("12:00"), 7), "has not uploaded them")
    assert.include(yield* gives("", 7), `${timeOf("11:02:00.000")} (local time 20`)
    yield* refuses(at("09:00"), /before the oldest backup.*--at v1$/s)
    yield* refuses("--at v8", /no log up to.*--at v7$/s)
    yield* refuses("--at 2999-01-01T00:00", /in the future/)
    assert.deepStrictEqual(readdirSync(folder, { recursive: true }), files)
  })
)

it.live("[CB10] passes idle periods, and does not take lost segments for one", () =>
  Effect.gen(function* () {
    const { gives, log, refuses } = yield* shop
    log.write("12:00")
    log.write("14:00")
    log.ship("idle")
    log.write("14:01", add("e"))
    const last = log.ship()
    log.write("16:00")
    log.backUp()
    yield* gives(at("13:00"), 7)
    yield* gives(at("15:00"), 10)
    rmSync(last)
    yield* refuses(at("15:00"), /is missing.*--at v9\n.*--at v11$/s)
  })
)

it.live("[CB12] a bad segment is an error that names the last good moment", () =>
  Effect.gen(function* () {
    const { gives, refuses, segments } = yield* shop
    for (const damage of [cutOff, rmSync]) {
      damage(segments[1]!)
      for (const flags of ["", "--at v4", at("11:01")])
        yield* refuses(flags, /log segment.*last good moment is 2020-01-01T10:59:30.*--at v3$/s)
      yield* gives("--at v3", 3)
    }
  })
)

it.live("[CB12] refuses a state that no digest confirms, and an entry of a newer release", () =>
  Effect.gen(function* () {
    const { gives, log, refuses } = yield* shop
    log.write("11:03", add("e"))
    log.ship("log", { digest: "bad" })
    yield* refuses("", /digest.*--at v7$/s)
    log.write("11:04", add("f"))
    log.ship()
    yield* gives("--at v8", 8)
    log.write("11:05", add("g"), 99)
    log.ship()
    yield* refuses("", /language 99.*at least as new.*--at v9$/s)
  })
)

it.live("[CB12] replaces a damaged backup by an earlier one and more log", () =>
  Effect.gen(function* () {
    const { gives, log } = yield* shop
    cutOff(log.backUp())
    assert.include(yield* gives("", 7), "starting from an earlier backup")
  })
)

it.live(
  "[CB11] ignores a chain that a former leader only began, if the earlier chain went on",
  () =>
    Effect.gen(function* () {
      const { folder, gives, log, refuses } = yield* shop
      archiveWriter(folder, "old", 2, log.states.get(6)!).ship()
      yield* gives("", 7)
      log.write("12:00", add("e"))
      archiveWriter(folder, "old", 3, log.states.get(8)!).ship()
      yield* refuses("", /the log continues in log\/3.*--at v7$/s)
    })
)

it.live("[CB11] lists a gap, and refuses a moment in it", () =>
  Effect.gen(function* () {
    const { folder, log, refuses } = yield* shop
    log.write("12:00", add("e"))
    const later = archiveWriter(folder, "old", 2, log.states.get(8)!)
    later.write("13:00", add("f"))
    later.ship()
    yield* refuses("", /the log continues in.*--at v7$/s)
    later.backUp()
    yield* refuses(at("12:30"), /in a gap.*--at v7\n.*--at v9$/s)
    assert.match(yield* text(`restore ${folder}`), /v9 to v9\n.*a gap.*\n.*v1 to v7$/)
    const listed = yield* json(`restore ${folder}`)
    assert.deepStrictEqual(
      listed.map(({ restorable }) => restorable.to.version),
      [9, 7]
    )
    assert.include(yield* error(`restore ${listed[0].file} --check --at v9`), "needs a storage")
    rmSync(`${folder}/log`, { recursive: true })
    yield* refuses("--at v9", /backup.continuous. On PostgreSQL/)
  })
)

it.live("[CB23] lists each missing segment as a gap, up to the next backup", () =>
  Effect.gen(function* () {
    const { folder, gives, log, segments } = yield* shop
    log.backUp()
    for (const hour of ["12", "13", "14"]) {
      log.write(`${hour}:00`, add(hour))
      segments.push(log.ship())
    }
    assert.match(yield* text(`restore ${folder}`), /RESTORABLE\n.*v1 to v10$/)
    for (const lost of [1, 4]) rmSync(segments[lost]!)
    assert.match(
      yield* text(`restore ${folder}`),
      /T12:00.*T14:00.*a gap.*\n.*v7 to v8\n.*T10:59:30.*T11:02.*a gap.*\n.*v1 to v3$/
    )
    for (const version of [3, 7, 8]) yield* gives(`--at v${version}`, version)
  })
)

it.live("[CB13] keeps the histories before and after a restore apart", () =>
  Effect.gen(function* () {
    const { folder, gives, log, refuses } = yield* shop
    const restored = archiveWriter(folder, "new", 2, log.states.get(3)!)
    restored.write("12:00")
    restored.backUp()
    restored.write("12:01", add("z"))
    restored.ship()
    writeFileSync(`${folder}/owner.json`, JSON.stringify({ owner: "new", copies: ["old"] }))
    assert.include(yield* gives("", 5, restored), "--at v5 --history new")
    assert.include(yield* gives(at("11:01"), 6), "has since replaced")
    for (const version of [5, 6]) yield* refuses(`--at v${version}`, /--history new.*--history old/)
    yield* gives("--at v5 --history old", 5)
    yield* gives("--history old", 7)
    yield* gives("--at v2", 2)
  })
)

it.live("[CB15] lists the changes, each with the version before it", () =>
  Effect.gen(function* () {
    const { folder, log } = yield* shop
    log.backUp()
    const lists = (flags: string, ...expected: Array<string>) =>
      Effect.map(json(`restore ${folder} --changes${flags}`), (rows) =>
        assert.deepStrictEqual(
          rows.map(
            (row) => `${row.time.slice(11, 19)} +${row.added} ~${row.updated} v${row.versionBefore}`
          ),
          expected
        )
      )
    yield* lists("", "10:59:00 +2 ~0 v1", "11:00:00 +1 ~2 v3", "11:02:00 +1 ~0 v6")
    yield* lists(
      ` --since ${timeOf("11:00")} --until ${timeOf("11:01")} --per second`,
      "11:00:10 +1 ~0 v3",
      "11:00:20 +0 ~2 v4"
    )
    yield* lists(" --since v7 --per version", "11:02:00 +1 ~0 v6")
    assert.include(yield* error(`restore ${folder} --changes --collection item`), '"items"?')
  })
)

long(it.live)("[CB14] previews a collection's restore, and confirms only a fixed moment", () =>
  Effect.gen(function* () {
    const [{ folder }, data] = [yield* shop, yield* newFolder]
    assert.include(yield* text(`restore ${folder} --data ${data}/a`), "with --at v7")
    const [copy] = yield* json(`engine copy --from ${folder} --at v4 --to ${data}/b`)
    assert.strictEqual(copy.version, 4)
    const node = yield* startNode({ data: `${data}/a` })
    const restore = `restore ${folder} --collection items --at`
    const ruined = node.json('db find items {"price":0}')
    assert.match((yield* node.fail(`${restore} v4`)).stdout, /items +0 +2 +0 +1 +1/)
    assert.lengthOf(yield* ruined, 2)
    yield* node.succeed(`${restore} v4 --yes`)
    assert.include(yield* node.error(`${restore} now --yes`), "--at v7 --yes")
    assert.include(
      yield* node.error(`restore ${folder} --collection items --drop`),
      "--at v7 --yes"
    )
    for (const scope of ["--all --drop", "--collection items --field price"])
      assert.include(
        yield* node.error(`restore ${folder} ${scope} --at now --yes`),
        "--at v7 --yes"
      )
    assert.isEmpty(yield* ruined)
    yield* node.succeed(`${restore} v7 --field price --yes`)
    assert.lengthOf(yield* ruined, 2)
    assert.match(yield* node.text(`${restore} v3 --as before`), /before +2 /)
    yield* node.succeed(`${restore} v1 --drop --yes`)
    assert.isEmpty(yield* node.json("db find items"))
    yield* node.succeed("db drop items --yes")
    yield* node.succeed(`${restore} v4 --yes`)
    assert.lengthOf(yield* node.json("db find items"), 3)
  })
)

const collection = "items"
const add = (_id: string): Operation => ({
  _tag: "AddDocument",
  collection,
  document: { _id, price: 1 }
})
const at = (clock: string) => `--at ${timeOf(clock)}`
const cutOff = (file: string) => truncateSync(file, statSync(file).size - 1)

/** A backup of version 1, and segments that end at 3, 6 and 7. Versions 5 and 6 are the mistake. */
const shop = Effect.map(newFolder, (folder) => {
  const log = archiveWriter(folder, "old", 1, empty)
  log.write("10:00", { _tag: "CreateCollection", collection })
  log.backUp()
  log.write("10:59:00", add("a"))
  log.write("10:59:30", add("b"))
  const segments = [log.ship()]
  log.write("11:00:10", add("c"))
  for (const id of ["a", "c"])
    log.write("11:00:20", { _tag: "UpdateDocument", collection, id, set: { price: 0 } })
  segments.push(log.ship())
  log.write("11:02", add("d"))
  segments.push(log.ship())
  const gives = (flags: string, version: number, { states } = log) =>
    Effect.map(succeed(`restore ${folder} --check --json ${flags}`), ({ stderr, stdout }) => {
      assert.include(JSON.parse(stdout), { version, digest: digest(states.get(version)!) }, flags)
      return stderr
    })
  const refuses = (flags: string, issue: RegExp) =>
    Effect.map(error(`restore ${folder} --check ${flags}`), (stderr) => assert.match(stderr, issue))
  return { folder, gives, log, refuses, segments }
})
