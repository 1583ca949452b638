import { assert, it } from "@effect/vitest"
import { Push } from "../../../harness/albums.ts"
import { Caller } from "../../src/app/Caller.ts"
import { Memory } from "../../src/app/Memory.ts"
import { Random } from "../../src/random/Random.ts"

it("[FI10] a drawn file is a whole upload of the call's user", () => {
  const [memory, users] = [new Memory(), [{ id: "ada" }, { id: "bob" }]]
  const files = users.map((user, id) => {
    const file = { fileId: `distri-${`${id}`.repeat(36)}`, name: user.id, type: "a/b", size: id }
    memory.noteSuccess({ id, call: "Send", user }, file)
    return file
  })
  const caller = new Caller(new Random(1, "calls"), memory, users)
  for (let count = 0; count < 20; count++) {
    const { payload, user } = Object(memory.resolve(caller.draw(Push)))
    assert.deepStrictEqual(
      payload.file,
      files.find(({ name }) => name === user.id)
    )
  }
})
