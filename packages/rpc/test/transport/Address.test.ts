import { assert, it } from "@effect/vitest"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Address from "../../src/transport/Address.ts"

it.each([
  ["127.0.0.1:7400", "127.0.0.1:7400"],
  [" localhost:7400 ", "localhost:7400"],
  ["LocalHost:0", "localhost:0"],
  ["[::1]:7400", "[::1]:7400"],
  ["[0:0:0:0:0:0:0:1]:65535", "[::1]:65535"],
  ["node-1.example.org:80", "node-1.example.org:80"]
])("[TR12] %s is the address %s", (text, address) => {
  assert.strictEqual(Result.getOrThrow(Address.parse(text)), address)
})

it.each([
  "",
  ":7400",
  "7400",
  "localhost",
  "localhost:",
  "localhost:x",
  "localhost:-1",
  "localhost:65536",
  "localhost:07400",
  "::1:7400",
  "[::1]",
  "[::1:7400",
  "127.0.0.256:7400",
  "127.0.0.1:7400:1",
  "http://localhost:7400",
  "a b:7400"
])("[TR12] rejects '%s' with the problem and a valid example", (text) => {
  const error = Result.getOrThrow(Result.flip(Address.parse(text)))
  assert.strictEqual(error._tag, "InvalidAddress")
  assert.match(
    error.message,
    new RegExp(`is not an address \\(.+\\); write it like 127.0.0.1:7400`)
  )
  assert.isTrue(Result.isFailure(Schema.decodeUnknownResult(Address.Address)(text)))
})

it("[TR12] the schema accepts only normalized addresses", () => {
  const decode = Schema.decodeUnknownResult(Address.Address)
  assert.isTrue(Result.isSuccess(decode("localhost:1")))
  assert.include(String(Result.getOrThrow(Result.flip(decode("LOCALHOST:1")))), "localhost:1")
})

it.each([
  ["127.0.0.1:1", true],
  ["127.200.3.4:1", true],
  ["[::1]:1", true],
  ["localhost:1", true],
  ["0.0.0.0:1", false],
  ["[::]:1", false],
  ["10.0.0.1:1", false],
  ["localhost.example.org:1", false],
  ["[::ffff:127.0.0.1]:1", false]
])("[TR11] whether only this machine can reach %s: %s", (text, expected) => {
  assert.strictEqual(Address.isLoopback(Result.getOrThrow(Address.parse(text))), expected)
})

it.each([
  "localhost:1, [::1]:2",
  "localhost:1;[::1]:2;",
  "localhost:1 [::1]:2,",
  "\nlocalhost:1,,\n[::1]:2\n"
])("the list %j has its addresses in order", (text) => {
  const addresses = Result.getOrThrow(Address.list(text))
  assert.strictEqual(addresses.join(" "), "localhost:1 [::1]:2")
})

it.each([
  ["", "there is none"],
  [" , ", "there is none"],
  ["http://localhost:1", "leave out http://"],
  ["localhost:1/", "leave out what follows the port"],
  ["'localhost:1'", "leave out the quotes"],
  ["localhost:1, LOCALHOST:1", "localhost:1 comes twice"],
  ["localhost:1,nowhere", "the port is missing"]
])("[TR12] the list '%s' is refused: %s", (text, expected) => {
  assert.include(Result.getOrThrow(Result.flip(Address.list(text))).message, expected)
})

it.each<readonly [given: unknown, issue: string]>([
  ["localhost:1,localhost:2", "there are several"],
  [7400, "the port alone is not enough"],
  [" :7400", "the port alone is not enough"],
  ["localhost", "the port is missing"],
  ["", "it is empty"],
  [undefined, "it is missing"],
  [["localhost:1"], "it must be a string"]
])("[TR12] %j is not an address: %s", (given, issue) => {
  assert.include(Result.getOrThrow(Result.flip(Address.parse(given as string))).message, issue)
})

it.each<readonly [given: string | Iterable<string>, addresses: string]>([
  [[], ""],
  [["localhost:1", "LOCALHOST:1", "[::1]:2"], "localhost:1 [::1]:2"],
  [["localhost:1,[::1]:2;", " localhost:3 "], "localhost:1 [::1]:2 localhost:3"],
  [new Set(["localhost:1"]), "localhost:1"],
  ["localhost:1, [::1]:2", "localhost:1 [::1]:2"]
])("the seeds %j are the addresses %s", (given, addresses) => {
  assert.strictEqual(Result.getOrThrow(Address.seeds(given)).join(" "), addresses)
})

it.each<readonly [given: unknown, issue: string]>([
  ["", "there is none"],
  [[""], "there is none"],
  [" ; ", "there is none"],
  [[undefined], "it is missing"],
  [undefined, "it is missing"],
  [7400, "the port alone is not enough"],
  [["localhost:1", "tcp://localhost:2"], "leave out tcp://"]
])("[TR12] the seeds %j are refused: %s", (given, issue) => {
  const refused = Address.seeds(given as ReadonlyArray<string>)
  assert.include(Result.getOrThrow(Result.flip(refused)).message, issue)
})

it("`parts` strips the brackets from a host, and `withPort` replaces the port", () => {
  const address = Address.Address.make("[::1]:7400")
  assert.deepStrictEqual(Address.parts(address), { host: "::1", port: 7400 })
  assert.strictEqual(Address.withPort(address, 1), "[::1]:1")
})
