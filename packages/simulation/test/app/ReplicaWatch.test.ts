import { assert, it } from "@effect/vitest"
import { byText } from "@distri/store/state/KeyText"
import * as State from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Canonical from "@distri/store/value/Canonical"
import { date } from "@distri/store/value/Compare"
import { Effect } from "effect"
import { Sharing } from "../../src/app/Sharing.ts"

/** A replica with one document, which has passed a first check. */
const watched = () => {
  const document = { _id: "a", at: date(0), bytes: Uint8Array.of(1, 2), tags: [{ name: "x" }] }
  const { fingerprint } = Canonical.measure(document) as Canonical.Measured
  const counts = { fingerprints: 0 }
  const stored = {
    document,
    get fingerprint() {
      counts.fingerprints += 1
      return fingerprint
    }
  }
  const documents = Tree.fromSorted(byText, [["a", stored]])
  const collections = Tree.fromSorted(byText, [["notes", { documents } as never]])
  const sharing = new Sharing()
  const check = (held: object = {}) => {
    sharing.note("the result", held)
    const checking = sharing.check(new Map([["n1", { ...State.empty, collections }]]))
    return Effect.runSync(
      Effect.match(checking, { onFailure: ({ detail }) => detail, onSuccess: () => "none" })
    )
  }
  assert.equal(check(), "none")
  return { check, counts, document }
}

type Document = ReturnType<typeof watched>["document"]

it("[SIM67] takes the fingerprint of an unchanged document only once", () => {
  const { check, counts, document } = watched()
  assert.equal(check(structuredClone(document)), "none")
  assert.equal(counts.fingerprints, 1)
})

it("[SIM45] [SIM67] finds each object of an older document in a result", () => {
  const parts: Array<(document: Document) => object> = [
    (document) => document,
    ({ at }) => at,
    ({ bytes }) => bytes.subarray(1),
    ({ tags }) => tags,
    ({ tags }) => tags[0]!
  ]
  for (const partOf of parts) {
    const { check, document } = watched()
    const found = check({ part: partOf(document) })
    assert.match(found, /^the result shares an object with the document "a" of notes on n1/)
  }
})

it("[SIM45] [SIM67] finds an older document that has changed for good", () => {
  const changes: Array<(document: Document) => unknown> = [
    ({ at }) => at.setTime(1),
    ({ bytes }) => bytes.fill(0, 1),
    ({ tags }) => tags.pop(),
    ({ tags }) => (tags[0]!.name = "y"),
    (document) => Reflect.deleteProperty(document, "tags"),
    ({ tags }) => Object.assign(tags[0]!, { name: undefined, label: "x" })
  ]
  for (const change of changes) {
    const { check, document } = watched()
    change(document)
    assert.match(check(), /^a value that the program has changed shares an object/)
  }
})
