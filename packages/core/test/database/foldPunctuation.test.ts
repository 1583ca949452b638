import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { foldPunctuation } from "../../src/index.ts"
import { writer } from "./nodes.ts"

const spellings = {
  "'": "'`´ʹʻʼʽʾʿ\u0374\u1fef\u1ffd‘’‚‛′‵‹›＇｀",
  '"': '"«»ʺ“”„‟″‶＂',
  "-": "-‐‑‒–—―−－"
}

it("[DB48] foldPunctuation replaces these characters, and no others", () => {
  const found: Record<string, string> = { "'": "'", '"': '"', "-": "-" }
  for (let unit = 0; unit <= 0xffff; unit += 1) {
    const character = String.fromCharCode(unit)
    const folded = foldPunctuation(character)
    if (folded !== character) found[folded] += character
  }
  assert.deepStrictEqual(found, spellings)
})

it.effect("[DB48] any spelling finds any other, through a text index", () =>
  Effect.gen(function* () {
    const { documents } = (yield* writer()).database
    const collection = "shops"
    const indexes = [{ name: "search", keys: ["search.$suffixes"] }]
    yield* documents.execute({ _tag: "CreateCollection", collection, indexes })
    const names = ["Rock 'n' Roll - Café", "Rock ‘n’ Roll\u00a0– Café", "ROCK ʼN´ ROLL — CAFE"]
    for (const name of [...names, "Rock n Roll Café"]) {
      const document = { name, search: foldPunctuation(name) }
      yield* documents.execute({ _tag: "AddDocument", collection, document })
    }
    for (const name of names) {
      const filter = { search: { $contains: foldPunctuation(name.slice(2)) } }
      const { index, matched } = yield* documents.explain({ collection, filter })
      assert.deepStrictEqual([index, matched], ["search", 3])
    }
  })
)
