import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as crypto from "node:crypto"
import * as fs from "node:fs"
import * as path from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import * as Certificate from "../src/certificate.ts"
import * as KeyFile from "../src/KeyFile.ts"

const [one, two, three] = [1, 2, 3].map((byte) => Buffer.alloc(32, byte).toString("base64"))
const read = (given: string) => KeyFile.read(given, "DISTRI_KEY")

const written = Effect.fnUntraced(function* (content: string | Uint8Array, mode = 0o600) {
  const file = path.join(yield* newFolder, "cloud.key")
  fs.writeFileSync(file, content)
  fs.chmodSync(file, mode)
  return file
})

const cloudKey = Effect.fnUntraced(function* (given: string) {
  const key = yield* read(given)
  return key._tag === "Cloud" ? key : yield* Effect.die("this is no cloud key")
})
const signersIn = (given: string) =>
  Effect.map(cloudKey(given), ({ signers }) =>
    signers.map((signer) => Certificate.exportSpki(signer).toString("base64"))
  )

it.effect("a cloud key gives the same signing key on every machine and in every release", () =>
  Effect.gen(function* () {
    const publicKey = "MCowBQYDK2VwAyEAlof4R9F/auF2n7zCclj1Yb0AQw9FKyWt53u6SOWuY5s="
    assert.deepStrictEqual(yield* signersIn(one!), [publicKey])
  })
)

it.effect("reads key files as common editors and tools write them", () =>
  Effect.gen(function* () {
    const expected = yield* signersIn(`${one}\n${two}`)
    assert.strictEqual(new Set(expected).size, 2)
    const forms = [
      `${one}\n${two}\n`,
      `\ufeff ${one} \r\n\r\n${two}`,
      `${one}\n${two!.slice(0, -1)}`
    ]
    for (const content of forms)
      assert.deepStrictEqual(yield* signersIn(` ${yield* written(content)}\n`), expected)
    assert.deepStrictEqual(yield* signersIn(`${one} ${two}`), expected)
  })
)

it.effect("[SE7] the error for an invalid key explains the fix and does not quote the key", () =>
  Effect.gen(function* () {
    const long = crypto.randomBytes(48).toString("base64")
    const cases: ReadonlyArray<readonly [content: string, issue: string]> = [
      ["", "it is empty"],
      ["correct horse battery staple", "line 1 is not 32 bytes"],
      [`${one}\n${two}\n${three}`, "it has 3 lines, and at most 2 are possible"],
      [`${one}\n${long}`, "line 2 is not 32 bytes in base64"],
      [`${one!.slice(0, 20)}`, "line 1 is not 32 bytes in base64"],
      [
        `-----BEGIN PRIVATE KEY-----\n${one}\n-----END PRIVATE KEY-----`,
        "it begins like a client key, but is invalid"
      ]
    ]
    for (const [content, issue] of cases) {
      const file = yield* written(content)
      const error = yield* Effect.flip(read(file))
      assert.strictEqual(error._tag, "KeyFileDamaged")
      assert.include(error.message, `DISTRI_KEY, the file ${file}, has no key: ${issue}`)
      assert.include(error.message, "openssl rand -base64 32 > cloud.key")
      const direct = yield* Effect.flip(read(content))
      assert.match(direct.message, /^DISTRI_KEY has no key: /)
      for (const { message } of [error, direct])
        for (const word of content.split(/\s+/).filter(({ length }) => length > 12))
          assert.notInclude(message, word)
    }
    const utf16 = yield* written(Buffer.from(`\ufeff${one}\r\n`, "utf16le"))
    assert.include((yield* Effect.flip(read(utf16))).message, "save it as UTF-8")
    const inFolder = yield* Effect.flip(read(yield* newFolder))
    assert.include(inFolder.message, "name the file in it")
  })
)

it.effect("[SE26] refuses a key file that every user of the machine can read", () =>
  Effect.gen(function* () {
    const open = yield* written(one!, 0o644)
    // Nobody else can enter its folder yet.
    yield* read(open)
    fs.chmodSync(path.dirname(open), 0o755)
    const { message } = yield* Effect.flip(read(open))
    assert.include(message, `${open}; run "chmod o-r"`)
    assert.notInclude(message, one!)
    fs.chmodSync(open, 0o640)
    yield* read(open)
  })
)

const parts = (text: string) => text.split(/(?=-----BEGIN)/)

it.effect("reads a client key back, even from a variable without line breaks", () =>
  Effect.gen(function* () {
    const cloud = yield* cloudKey(`${one}\n${two}`)
    const text = yield* KeyFile.makeClient("web", cloud)
    const forms = [
      yield* written(text),
      text,
      text.replaceAll("\n", "\\n"),
      text.replaceAll("\n", " ")
    ]
    for (const form of forms) {
      const key = yield* read(form)
      assert.strictEqual(key._tag === "Client" && key.name, "web")
      assert.strictEqual(key._tag === "Client" && key.authorities.length, 2)
    }
    const other = yield* KeyFile.makeClient("web", yield* cloudKey(three!))
    const mixed = [...parts(text).slice(0, 2), ...parts(other).slice(2)].join("")
    const foreign = [...parts(other).slice(0, 1), ...parts(text).slice(1)].join("")
    for (const damaged of [mixed, foreign, text.slice(0, 400), text.replace("A", "B")])
      assert.include((yield* Effect.flip(read(damaged))).message, "invalid or truncated")
  })
)

it.effect("a client name must be a short word other than cloud", () =>
  Effect.gen(function* () {
    const cloud = yield* cloudKey(one!)
    for (const name of ["", "Web", "-a", "a b", "a/b", "a".repeat(33), "web\n"]) {
      const error = yield* Effect.flip(KeyFile.makeClient(name, cloud))
      assert.include(error.message, "use 1 to 32 lower-case letters, digits, - and _")
    }
    const error = yield* Effect.flip(KeyFile.makeClient("cloud", cloud))
    assert.include(error.message, "the holder of the cloud key")
    for (const name of ["a", "image-worker_2", "a".repeat(32)])
      yield* KeyFile.makeClient(name, cloud)
  })
)
