/** Runs the rules against a model of a node, whose rows are ascending numbers, and whose pages answer in any order. */
import { it } from "@effect/vitest"
import assert from "node:assert"
import { Random } from "../../../simulation/src/random/Random.ts"
import { type Cursor, type Failure, type Page, PagedList } from "../../src/client/pure/PagedList.ts"
import * as Pin from "@distri/functions/pure/Pin"

const [limit, room] = [2, 8]

class Model {
  readonly list = new PagedList()
  rows: Array<number>
  knowsPins = true
  isDenied = false
  /** The handler's filter. */
  passes: (row: number) => boolean = () => true
  shown: ReadonlyArray<unknown> = []
  isWhole = false
  #answered = new Set<Cursor>()

  constructor(length: number) {
    this.rows = Array.from({ length }, (_, at) => at)
  }

  #read(cursor: Cursor): Page | Failure {
    const pin = Pin.decode(cursor)
    if (this.isDenied) return { error: "denied", of: "query" }
    if (pin && !this.knowsPins) return { error: "invalid", of: "cursor" }
    const after = Number((pin ? pin.after : cursor) ?? -Infinity)
    const until = Number(pin?.until ?? Infinity)
    const found = this.rows.filter((row) => row > after && row <= until)
    const documents = found.slice(0, pin ? room : limit).filter(this.passes)
    if (!pin) return { documents, next: found.length > limit ? `${found[limit - 1]}` : undefined }
    const percent = Math.ceil((100 * found.length) / room)
    const report = found.length > room ? { middle: `${found[room / 2 - 1]}` } : { percent }
    return { documents, next: Pin.encodeReport(report) }
  }

  /** One frame of the node. Returns whether the list is at rest. */
  step(answers = () => true): boolean {
    const { cursors } = this.list
    this.#answered = new Set(cursors.filter((cursor) => this.#answered.has(cursor) || answers()))
    const outcome = this.list.advance(
      cursors.map((cursor) => (this.#answered.has(cursor) ? this.#read(cursor) : undefined))
    )
    this.isWhole = Array.isArray(outcome)
    if (Array.isArray(outcome)) {
      const end = Number(outcome.at(-1).next ?? Infinity)
      this.shown = outcome.flatMap(({ documents }) => documents)
      assert.equal(`${this.shown}`, `${this.rows.filter((row) => row <= end && this.passes(row))}`)
    } else assert.ok(outcome === undefined || this.isDenied)
    return this.isWhole && `${cursors}` === `${this.list.cursors}`
  }

  rest(): this {
    for (let step = 0; !this.step(); step++) assert.ok(step < 200, "it does not come to rest")
    return this
  }

  load(pages: number): this {
    for (let page = 0; page < pages; page++) this.rest().list.loadMore()
    return this.rest()
  }

  prepend(count: number): void {
    for (let row = 0; row < count; row++) this.rows.unshift(this.rows[0]! - 1)
  }
}

const run = (seed: number) => {
  const random = new Random(seed, "pages")
  const model = new Model(random.below(60))
  if (random.chance(0.3)) model.passes = (row) => Math.floor(row) % 8 > 3
  const insert = (count: number, near = random.between(-5, 60)) => {
    const added = Array.from({ length: count }, () => near + random.next())
    model.rows = [...model.rows, ...added].toSorted((a, b) => a - b)
  }
  const remove = (count: number) => model.rows.splice(random.below(model.rows.length + 1), count)
  const events = [
    () => insert(random.pick([1, 1, 12])),
    () => remove(random.pick([1, 1, 12])),
    () => (remove(1), insert(1)),
    () => model.list.loadMore(),
    () => (model.knowsPins = seed % 2 === 0 || random.chance(0.6)),
    () => (model.isDenied = random.chance(0.03))
  ]
  for (let step = 0; step < 100; step++) {
    random.pick(events)()
    model.step(() => random.chance(0.7))
  }
  model.isDenied = false
  assert.equal(model.rest().list.isLoadingMore, false)
}

it("[FN41] shows a prefix of the rows, whatever comes, goes, moves or fails", () => {
  for (let seed = 1; seed <= Number(process.env["RUNS"] ?? 50); seed++)
    assert.doesNotThrow(() => run(seed), `seed ${seed}`)
})

it("[FN42] follows few pages, however many rows come and go", () => {
  const model = new Model(10).load(1)
  for (let day = 0; day < 100; day++) {
    model.prepend(3)
    assert.equal(model.rest().shown.includes(3), model.shown.length === 7 + 3 * day)
  }
  assert.equal(model.list.cursors.length, 32)
  const { length } = model.shown
  assert.equal(model.load(30).shown.length, length + 30 * limit)
  model.rows = [0]
  assert.equal(model.rest().list.cursors.length, 9)
})

it.each([true, false])("[FN42] advances though writes outrun it; pins: %s", (knowsPins) => {
  const model = Object.assign(new Model(10), { knowsPins }).load(3)
  const wereWhole = Array.from(
    { length: 40 },
    () => (model.prepend(9), model.step(), model.isWhole)
  )
  assert.ok(wereWhole.includes(true))
})

it("[FN43] keeps its length without pins, and returns to them", () => {
  const model = new Model(20).load(2)
  model.knowsPins = false
  assert.equal(model.load(1).shown.length, 4 * limit)
  model.knowsPins = true
  for (let write = 0; write < 3; write++) model.rest().prepend(1)
  assert.ok(Pin.decode(model.rest().list.cursors[0]))
})
