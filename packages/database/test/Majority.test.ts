/** Tests who is right, by the digests of several nodes. */
import { assert, it } from "@effect/vitest"
import { judge, panelOf, sources } from "../src/node/pure/Majority.ts"

/** Each word is a node, from a on. Each letter is its digest at one version, the oldest first; "-" is none. */
const votesOf = (text: string) =>
  text.split(" ").map((word, at) => ({
    node: "abcde"[at]!,
    digests: Array.from(word, (digest, version) => ({ version, digest }))
      .filter(({ digest }) => digest !== "-")
      .toReversed()
  }))

it.each([
  ["x", 1, "Confirmed", "a"],
  ["x x y", 3, "Confirmed", "ab"],
  ["x y y", 3, "Outvoted", "bc"],
  ["x y", 2, "Disputed", ""],
  ["x y", 3, "Disputed", ""],
  ["x y z", 3, "Disputed", ""],
  ["x x y y", 4, "Disputed", ""],
  ["x y y", 5, "Disputed", ""],
  ["x", 3, "Unconfirmed", "a"],
  ["x- -y -y", 3, "Unconfirmed", "abc"],
  // An older agreement does not settle a later difference, and an older majority does.
  ["xx xy x-", 3, "Disputed", "c"],
  ["xx yy y-", 3, "Outvoted", "c"],
  // The difference was overwritten.
  ["xz yz yz", 3, "Confirmed", "abc"]
])(
  "[DB51] [DB53] with %s of %i, the first is %s, and the sources are %s",
  (text, size, tag, all) => {
    const votes = votesOf(text)
    assert.strictEqual(judge(votes[0]!, votes, size)._tag, tag)
    assert.strictEqual(sources(votes, size).join(""), all)
  }
)

it("[DB51] a panel has all members, and running nodes up to five", () => {
  assert.strictEqual(panelOf(["z"], ["z", "a"]).join(""), "za")
  assert.strictEqual(panelOf([..."xyz"], [..."dcbax"]).join(""), "xyzab")
  assert.strictEqual(panelOf([..."tuvwxyz"], ["a"]).join(""), "tuvwxyz")
})
