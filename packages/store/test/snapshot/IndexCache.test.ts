import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { createHash } from "node:crypto"
import { apply } from "../../src/apply/apply.ts"
import { encode, IndexCache, indexesOf } from "../../src/snapshot/IndexCache.ts"
import * as Snapshot from "../../src/snapshot/Snapshot.ts"
import * as TextList from "../../src/snapshot/TextList.ts"
import { findDamage } from "../../src/state/Audit.ts"
import { digest } from "../../src/state/Digest.ts"
import { empty, type State } from "../../src/state/State.ts"
import * as Work from "../../src/Work.ts"
import { inSteps } from "../model/steps.ts"
import { history } from "../text/history.ts"

const cacheOf = (state: State) => Buffer.concat([...encode(state, /* entriesMin */ 1)])

const restart = (state: State, cached: Uint8Array) => {
  const cache = new IndexCache()
  Work.finish(cache.push(cached))
  const decoder = Snapshot.makeDecoder(undefined, cache)
  for (const chunk of Snapshot.encode(state, { cluster: "", term: 0, members: [] }))
    inSteps(() => decoder.pushInSteps(chunk))
  const loaded = decoder.finish()
  if (loaded._tag !== "State") throw new Error(loaded.issue)
  assert.isUndefined(Work.finish(findDamage(() => loaded.state)))
  return { hits: cache.hits, state: loaded.state }
}

const stateAfter = (length: number) =>
  history(1, length).reduce((state, entry) => apply(state, entry).state, empty)

it.each([1, 2, 3])("[TX13] a replica that restarts from the cache stays equal, seed %i", (seed) => {
  let [steady, restarted, hits] = [empty, empty, 0]
  for (const [at, entry] of history(seed, 200).entries()) {
    const [expected, actual] = [apply(steady, entry), apply(restarted, entry)]
    assert.deepEqual(actual.result, expected.result)
    assert.equal(digest(actual.state), digest(expected.state))
    ;[steady, restarted] = [expected.state, actual.state]
    if (at % 40 !== 39) continue
    const loaded = restart(restarted, cacheOf(restarted))
    assert.equal(loaded.hits, indexesOf(restarted, 1).length)
    hits += loaded.hits
    restarted = loaded.state
  }
  assert.isAbove(hits, 3)
})

it("[TX13] a cache of other documents is not used", () => {
  const before = stateAfter(60)
  assert.equal(restart(stateAfter(120), cacheOf(before)).hits, 0)
})

it("[TX13] a truncated or damaged cache is not used", () => {
  const state = stateAfter(20)
  const cached = cacheOf(state)
  assert.equal(restart(state, cached).hits, 1)
  for (const at of [0, 9, cached.length >>> 1, cached.length - 1]) {
    assert.equal(restart(state, cached.subarray(0, at)).hits, 0)
    assert.equal(restart(state, cached.with(at, cached[at]! ^ 1)).hits, 0)
  }
})

it("[TX13] the bytes change only together with the version of the cache", () => {
  const hash = createHash("sha256").update(cacheOf(stateAfter(120)))
  assert.equal(hash.digest("hex").slice(0, 16), "8a90319dd7b86bc9")
})

it("a list of texts keeps every code unit", () => {
  const unit = fc.oneof(fc.nat(0xff), fc.nat(0xffff)).map((code) => String.fromCharCode(code))
  fc.assert(
    fc.property(fc.array(fc.string({ unit })), (texts) =>
      assert.deepEqual(TextList.decode(...TextList.encode(texts)), texts)
    ),
    { seed: 1 }
  )
})
