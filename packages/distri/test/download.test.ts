// @module-tag long
import { assert, it } from "@effect/vitest"
import { measureDownload } from "../../../bench/src/download.ts"

/** What only a node runs. */
const ofNode =
  /store\/src\/(apply|snapshot|advice|tree)\/|raft\/src\/|database\/src\/node\/|functions\/src\/(queries|mutations|live)\/|rpc\/src\/server\/Server|log\/src\/(raft|storage|membership)\/|effect\/dist\/persistence\//
/** The database's client, which checks filters and updates, and keeps the results of live queries. */
const ofDatabase = /store\/src\/(query|filter|update)\/|core\/src\/client\/database\/remote/

// If a page has grown, `node bench/src/download.ts PAGE` lists its modules.
it.each([
  { page: "hooks", kilobytesMax: 153, hasDatabase: false },
  { page: "promises", kilobytesMax: 159, hasDatabase: false },
  { page: "effect", kilobytesMax: 225, hasDatabase: true }
])(
  "a page with $page downloads at most $kilobytesMax kB, and no code of a node",
  async ({ hasDatabase, kilobytesMax, page }) => {
    const { bytes, modules } = await measureDownload(`${import.meta.dirname}/pages/${page}.ts`)
    const matching = (pattern: RegExp) =>
      Array.from(modules.keys()).filter((file) => pattern.test(file))
    assert.deepStrictEqual(matching(ofNode), [])
    assert.strictEqual(matching(ofDatabase).length > 0, hasDatabase, matching(ofDatabase).join())
    assert.isAtMost(bytes, kilobytesMax * 1000)
  }
)
