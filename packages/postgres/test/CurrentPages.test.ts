/** Patched pages beside a plain map. */
import { assert, it } from "@effect/vitest"
import { type CurrentPage, RecentChanges, WrittenKeys } from "../src/currentPages.ts"

const storedOf = (key: string, rev: number): any => ({ document: { key }, rev, footprint: 100 })
const keysOf = ({ document }: any) => [document.key]
const changeOf = (index: number, id: string, before: unknown, after: unknown): any => ({
  index,
  id,
  before,
  after
})
const range = { from: "2", to: "7" }

it("[PG89] a patched page is the start of its range, at any version that it is given for", () => {
  let state = 1
  const random = (below: number) => (state = (state * 48_271) % 0x7fff_ffff) % below
  const written = new WrittenKeys(keysOf, undefined, 0)
  const versions = [new Map<string, any>()]
  const scan = (version: number, reverse: boolean) =>
    [...versions[version]!.values()]
      .map((stored) => [stored.document.key, stored] as const)
      .filter(([key]) => key >= range.from && key < range.to)
      .toSorted(([a], [b]) => (a < b === reverse ? 1 : -1))
  let patches = 0
  for (let version = 1; version <= 1500; version += 1) {
    const [id, next] = [`${random(60)}`, new Map(versions.at(-1))]
    const after = random(3) === 0 ? undefined : storedOf(`${random(10)} ${id}`, version)
    written.add(changeOf(version, id, next.get(id), after))
    if (after === undefined) next.delete(id)
    else next.set(id, after)
    versions.push(next)
    if (random(200) === 0) written.forget()

    const [loadedAt, reverse, limit] = [
      Math.max(0, version - random(60)),
      random(2) > 0,
      1 + random(30)
    ]
    const entries = scan(loadedAt, reverse).slice(0, limit)
    const last = entries.length === limit ? entries.at(-1)![0] : undefined
    const readAt = Math.max(0, version - random(2) * random(20))
    const loaded: CurrentPage = { entries, last, version: loadedAt }
    const page = written.patch(loaded, range, reverse, readAt)
    if (page === undefined) continue
    const isCovered = (key: string) =>
      page.last === undefined || key === page.last || key < page.last !== reverse
    assert.deepEqual(
      page.entries,
      scan(readAt, reverse).filter(([key]) => isCovered(key))
    )
    if (page !== loaded) patches += 1
  }
  assert.isAbove(patches, 300)
})

it("[PG89] the record of changes stays within its limit, and ends with another option for expiry", () => {
  const recent = new RecentChanges(10_000)
  const written = new WrittenKeys(keysOf, undefined, 0)
  recent.follow(1, 2, written)
  for (let version = 1; version <= 5000; version += 1) {
    written.isUsed = true
    recent.add(
      1,
      changeOf(version, `${version}`, undefined, storedOf(`${version}`, version)),
      undefined
    )
    assert.isAtMost(written.bytes, 10_000)
  }
  const unchanged = [
    ["4990", 4990],
    ["4990", 4989],
    ["other", 4000],
    ["other", 10]
  ] as const
  assert.deepEqual(
    unchanged.map(([id, version]) => recent.isUnchanged(id, version)),
    [true, false, true, false]
  )
  assert.equal(recent.keysOf(1, 2), written)
  recent.add(1, changeOf(5001, "new", undefined, storedOf("new", 5001)), "until")
  assert.deepEqual([recent.keysOf(1, 2), written.bytes], [undefined, 0])
})
